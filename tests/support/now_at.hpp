#pragma once
// A moment at which both clocks show the same number, unless the time of day has stepped.

#include "agent/base/model/now.hpp"

#include <chrono>
#include <cstdint>

namespace support {

inline constexpr std::chrono::milliseconds one_day = std::chrono::hours(24);

inline agent::Now now_at(std::int64_t ms, std::chrono::milliseconds step = {}) {
    return {agent::SteadyTime(std::chrono::milliseconds(ms)), ms + step.count()};
}

inline agent::CoarseTime coarse_at(std::int64_t ms) {
    return std::chrono::ceil<agent::CoarseTicks>(now_at(ms).steady);
}

}  // namespace support
