#pragma once
// Whether a grace period still lasts, by a clock that may step back.
//
// Fed by:  its callers.
// Read by: whatever waits before it reports a problem.
// Thread:  any; a pure function.
// Holds:   a period that lasts now ends within twice its length, however far the clock has stepped.

#include <chrono>
#include <cstdint>

namespace agent::overview {

// The beginning may lie a little in the future, because another host's clock may have noted it.
constexpr bool
is_in_grace_period(std::int64_t now_ms, std::int64_t from_ms, std::chrono::milliseconds lasts) {
    return std::chrono::abs(std::chrono::milliseconds(now_ms - from_ms)) < lasts;
}

}  // namespace agent::overview
