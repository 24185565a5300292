#include "agent/cli/moment.hpp"

#include <array>
#include <ctime>

namespace agent::cli {
namespace {

std::tm local_time(std::int64_t time_ms) {
    const std::time_t seconds = time_ms / 1000;
    std::tm local{};
    ::localtime_r(&seconds, &local);
    return local;
}

}  // namespace

std::string format_moment(std::int64_t time_ms, std::int64_t now_ms) {
    const auto time = local_time(time_ms);
    const auto now = local_time(now_ms);
    const bool is_today = time.tm_year == now.tm_year && time.tm_yday == now.tm_yday;
    std::array<char, 64> text{};
    const auto size =
        std::strftime(text.data(), text.size(), is_today ? "%H:%M:%S" : "%Y-%m-%d %H:%M:%S", &time);
    return {text.data(), size};
}

}  // namespace agent::cli
