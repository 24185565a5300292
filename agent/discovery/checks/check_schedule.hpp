#pragma once
// Decides when a check runs next. Time and randomness are arguments.
//
// Fed by:  CheckRunner.
// Thread:  any; pure functions.
// Holds:   the interval is from start to start, plus or minus 5 %, so that the checks of many
//          agents spread out. A run that takes longer than the interval is followed by the next at
//          once.

#include <chrono>

namespace agent::checks {

// `chance` is random, in [0, 1). A new check runs within a second.
std::chrono::milliseconds
first_delay(std::chrono::milliseconds interval, bool has_run, double chance);

// From the end of a run that took `run`.
std::chrono::milliseconds
next_delay(std::chrono::milliseconds interval, std::chrono::milliseconds run, double chance);

// From the end of a failed run, `since_start` after its program has begun to listen. Returns
// `regular`, the delay of the next regular run, if no extra run comes before that.
std::chrono::milliseconds retry_delay(std::chrono::milliseconds since_start,
                                      std::chrono::milliseconds regular);

}  // namespace agent::checks
