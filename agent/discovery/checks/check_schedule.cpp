#include "agent/discovery/checks/check_schedule.hpp"

#include <algorithm>
#include <cassert>

namespace agent::checks {
namespace {

using std::chrono::milliseconds;

milliseconds scaled(milliseconds span, double factor) {
    return std::chrono::duration_cast<milliseconds>(span * factor);
}

}  // namespace

milliseconds first_delay(milliseconds interval, bool has_run, double chance) {
    assert(chance >= 0 && chance < 1);
    return scaled(has_run ? interval : std::min(interval, milliseconds(1000)), chance);
}

milliseconds next_delay(milliseconds interval, milliseconds run, double chance) {
    assert(chance >= 0 && chance < 1);
    return std::max(milliseconds(0), scaled(interval, 0.95 + chance / 10) - run);
}

// Many programs listen before they are ready. Extra runs find the first success without waiting
// for a whole interval.
milliseconds retry_delay(milliseconds since_start, milliseconds regular) {
    constexpr milliseconds pause_min{1'000};
    constexpr milliseconds retries_last{30'000};
    const auto pause = std::max(pause_min, since_start / 2);
    return since_start < retries_last && pause + pause_min <= regular ? pause : regular;
}

}  // namespace agent::checks
