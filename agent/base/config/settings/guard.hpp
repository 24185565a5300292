#pragma once
// [guard] of roster.toml: which instances stay in the answers when many go or fail together.
//
// Fed by:  file.cpp.
// Read by: Guard, Floor, Marks, and the sources.
// Thread:  any; a value.

#include <chrono>
#include <cstddef>

namespace agent::config {

struct GuardConfig {
    // Instances are kept if a service loses more than this within a minute, or its last one.
    unsigned share_percent = 30;
    std::chrono::milliseconds hold_max{600'000};  // 0: none are kept
    unsigned floor_percent = 0;  // of a service's instances stay though their checks fail
    // A silent host leaves the answers after about this time. 0: only when its session ends.
    std::chrono::milliseconds silent_after = silent_after_min;
    static constexpr std::chrono::milliseconds silent_after_min{2000};

    // Whether a complete list lacks so many of `all` instances that it may be wrong.
    [[nodiscard]] bool doubts(std::size_t missing, std::size_t all) const {
        return hold_max.count() > 0 && missing > 1 && missing * 100 > share_percent * all;
    }
};

}  // namespace agent::config
