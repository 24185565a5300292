#pragma once
// Whether a grace period still lasts, by a clock that may step back.
//
// Fed by:  its callers.
// Read by: the excuses of instances, hosts and roles.
// Thread:  any; a pure function.
// Holds:   a period that lasts now ends within twice its length, however far the clock has stepped.

#include <cstdint>

namespace agent::overview {

// The beginning may lie a little in the future, because another host's clock may have noted it.
constexpr bool is_in_grace_period(std::int64_t now_ms, std::int64_t from_ms, std::int64_t to_ms) {
    return now_ms < to_ms && from_ms - now_ms <= to_ms - from_ms;
}

}  // namespace agent::overview
