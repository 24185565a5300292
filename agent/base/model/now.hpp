#pragma once
// The present, on a clock that cannot step and as the time of day. The first decides durations, and
// the second is shown to people and written into records.
//
// Thread:  any; these are values.

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <ratio>

namespace agent {

using SteadyTime = std::chrono::time_point<std::chrono::steady_clock, std::chrono::milliseconds>;
// The same in four bytes, which hold 13 years. Round up to it, so that no wait becomes shorter.
using CoarseTicks = std::chrono::duration<std::int32_t, std::ratio<1, 5>>;
using CoarseTime = std::chrono::time_point<std::chrono::steady_clock, CoarseTicks>;

inline SteadyTime steady_now() {
    return std::chrono::floor<std::chrono::milliseconds>(std::chrono::steady_clock::now());
}

inline std::chrono::milliseconds age_at(SteadyTime then, SteadyTime now) {
    return now - std::min(then, now);
}

struct Now {
    SteadyTime steady = {};
    std::int64_t day_ms = 0;  // since 1970

    [[nodiscard]] std::int64_t day_ms_at(SteadyTime time) const {
        return day_ms + (time - steady).count();
    }
    // Guesses when something happened that this agent has not seen happen. Keep the result, because
    // the time of day may step. A stamp from the future counts as now.
    [[nodiscard]] SteadyTime estimate(std::int64_t stamp_ms) const {
        constexpr std::chrono::milliseconds age_max = std::chrono::years(10);
        const auto then_ms = std::clamp(stamp_ms, day_ms - age_max.count(), day_ms);
        return steady - std::chrono::milliseconds(day_ms - then_ms);
    }
};

}  // namespace agent
