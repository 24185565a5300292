#pragma once
// When something on the disk was saved, and how long ago that was.
//
// Fed by:  the saved catalog, the registrations, and the files of sinks.
// Thread:  any.
// Holds:   the time of day decides an age only for what has no stamp, because an earlier release or
//          another program has written it, or because its file system has no extended attributes.
// Source:  xattr(7).

#include "agent/base/host/boot_time.hpp"
#include "agent/base/host/clocks.hpp"

#include <chrono>
#include <cstdint>
#include <filesystem>

namespace agent::host {

struct SavedTime {
    std::int64_t day_ms = 0;  // since 1970
    BootStamp stamp = {};

    [[nodiscard]] bool is_of_earlier_boot(const SavedTime& now) const;
    // For a time of an earlier boot, this returns the least possible age: the time since the boot.
    [[nodiscard]] std::chrono::milliseconds age_at(const SavedTime& now) const;
};

SavedTime time_to_save(const Clocks& clocks = linux_clocks());

// A stamp also dates the writes that follow it within this time, so a busy file needs few stamps.
inline constexpr std::chrono::milliseconds stamp_covers{1000};

// Notes in an extended attribute that the file has just been written.
void stamp_file(const std::filesystem::path& file, const BootStamp& now);
// Returns when the file was last written. A missing file was written in 1970.
SavedTime last_written(const std::filesystem::path& file);

}  // namespace agent::host
