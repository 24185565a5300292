#pragma once
// Decides when to log a repeating failure: at once, then once a minute with a count.
//
// Fed by:  Reconciler, RegistrationsFile. On a full disk, every write fails.
// Thread:  any. Pure: time is an argument.

#include <chrono>
#include <cstddef>
#include <optional>
#include <utility>

namespace coord {

class Complaints {
public:
    using Time = std::chrono::steady_clock::time_point;

    // Counts a failure. Returns how many there were since the last log line, or 0 if it is too
    // early for another one.
    std::size_t add(Time now) {
        ++unsaid_;
        if (said_at_ && now - *said_at_ < std::chrono::minutes(1)) return 0;
        said_at_ = now;
        return std::exchange(unsaid_, 0);
    }

private:
    std::size_t unsaid_ = 0;
    std::optional<Time> said_at_;
};

}  // namespace coord
