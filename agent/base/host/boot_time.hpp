#pragma once
// Moments on the clock that counts from this host's boot. That clock cannot be set, so it measures
// every duration of one host.
//
// Fed by:  Clocks.
// Read by: whatever waits, or keeps a deadline on the disk.
// Thread:  any.
// Holds:   a moment is stored with the id of its boot, because it means nothing in another boot.

#include "agent/base/host/clocks.hpp"

#include <chrono>
#include <optional>
#include <string>
#include <string_view>

namespace agent::host {

struct BootClock {
    using duration = std::chrono::milliseconds;
};
using BootTime = std::chrono::time_point<BootClock>;

inline BootTime boot_time(const Clocks& clocks) {
    return BootTime(std::chrono::floor<BootClock::duration>(clocks.since_boot()));
}

// A moment of any boot, in the form that outlasts the agent. It may lie in the past or the future.
struct BootStamp {
    std::string boot_id = {};  // empty: the moment is unknown
    BootTime time = {};

    // The time from this moment to `now`. Returns nothing unless both belong to the same boot.
    [[nodiscard]] std::optional<std::chrono::milliseconds> age_at(const BootStamp& now) const {
        if (boot_id.empty() || boot_id != now.boot_id) return std::nullopt;
        return now.time - time;
    }
    bool operator==(const BootStamp&) const = default;
};

// It reads files of /proc, so a frequent caller keeps the id and uses boot_time(). The id is that
// of the kernel's boot, because the clock runs on when a container restarts.
inline BootStamp boot_stamp(const Clocks& clocks) {
    const auto id = clocks.boot_id();
    return {id.substr(0, id.find('/')), boot_time(clocks)};
}

// The stored form is "<milliseconds>@<boot id>". Any other text is read as an unknown moment.
std::string to_string(const BootStamp& stamp);
BootStamp parse_boot_stamp(std::string_view text);

}  // namespace agent::host
