#include "agent/base/host/boot_time.hpp"

#include <charconv>
#include <chrono>
#include <cstdint>
#include <string>
#include <string_view>
#include <system_error>

namespace agent::host {

std::string to_string(const BootStamp& stamp) {
    return std::to_string(stamp.time.time_since_epoch().count()) + "@" + stamp.boot_id;
}

BootStamp parse_boot_stamp(std::string_view text) {
    constexpr std::int64_t ms_max = std::int64_t{1} << 61;  // so that differences cannot overflow
    std::int64_t ms = 0;
    const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), ms);
    text.remove_prefix(static_cast<std::size_t>(end - text.data()));
    if (error != std::errc() || !text.starts_with('@') || ms < -ms_max || ms > ms_max) return {};
    return {std::string(text.substr(1)), BootTime(std::chrono::milliseconds(ms))};
}

}  // namespace agent::host
