#include "agent/base/host/saved_time.hpp"

#include "agent/base/net/decimal.hpp"

#include <algorithm>
#include <array>
#include <string>
#include <string_view>
#include <sys/stat.h>
#include <sys/xattr.h>

namespace agent::host {
namespace {

constexpr const char* attribute = "user.roster.written";

// Returns 0 if the file is missing.
std::int64_t modified_ms(const std::filesystem::path& file) {
    struct ::stat found {};
    if (::stat(file.c_str(), &found) != 0) return 0;
    return 1000 * found.st_mtim.tv_sec + found.st_mtim.tv_nsec / 1'000'000;
}

}  // namespace

bool SavedTime::is_of_earlier_boot(const SavedTime& now) const {
    return !stamp.boot_id.empty() && !now.stamp.boot_id.empty() && !stamp.age_at(now.stamp);
}

std::chrono::milliseconds SavedTime::age_at(const SavedTime& now) const {
    if (is_of_earlier_boot(now)) return now.stamp.time.time_since_epoch();
    const std::chrono::milliseconds by_day(now.day_ms - std::max<std::int64_t>(day_ms, 0));
    return std::max(stamp.age_at(now.stamp).value_or(by_day), std::chrono::milliseconds(0));
}

SavedTime time_to_save(const Clocks& clocks) { return {clocks.wall_ms(), boot_stamp(clocks)}; }

// The attribute begins with the time of the file, so a later write without a stamp invalidates it.
void stamp_file(const std::filesystem::path& file, const BootStamp& now) {
    const auto value = std::to_string(modified_ms(file)) + " " + to_string(now);
    ::setxattr(file.c_str(), attribute, value.data(), value.size(), 0);
}

SavedTime last_written(const std::filesystem::path& file) {
    SavedTime written{modified_ms(file)};
    std::array<char, 128> buffer{};
    ::getxattr(file.c_str(), attribute, buffer.data(), buffer.size() - 1);
    const std::string_view value(buffer.data());
    const auto space = value.find(' ');
    const auto stamped_ms = net::parse_decimal(value.substr(0, space));
    if (!stamped_ms || *stamped_ms > written.day_ms ||
        *stamped_ms <= written.day_ms - stamp_covers.count())
        return written;
    written.stamp = parse_boot_stamp(value.substr(space + 1));
    written.stamp.time += std::chrono::milliseconds(written.day_ms - *stamped_ms);
    return written;
}

}  // namespace agent::host
