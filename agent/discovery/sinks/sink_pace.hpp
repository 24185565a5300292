#pragma once
// Decides when to apply a sink: soon after a change, but not too often, and again after a failure.
//
// Fed by:  Sinks, with each change and the end of each attempt.
// Read by: Sinks.
// Thread:  agent. Pure: time is an argument.
// Holds:   a change waits `wait_min` for further changes, and until `wait_max` has passed since the
//          last change was applied. A long attempt is followed by a rest of four times its length,
//          so that a large target costs a fifth of a processor at most.

#include "agent/base/config/settings/sinks.hpp"
#include "coord/base/backoff.hpp"

#include <chrono>
#include <optional>
#include <string>

namespace agent::sinks {

// How an attempt ended.
enum class Attempt {
    done,
    unfinished,
    failed,
    unserved,  // it failed, and the program does not run: its return should be noticed soon
};

class SinkPace {
public:
    using TimePoint = std::chrono::steady_clock::time_point;

    // After a success, the target is checked again: another program may have changed it.
    // No wait is longer than this, because a unit's stop, jobs in batches and the times that
    // `status` promises rely on it.
    static constexpr std::chrono::seconds recheck{5};
    // For example, while a removed instance still has sessions.
    static constexpr std::chrono::milliseconds soon{500};
    static constexpr int rest_share = 4;
    static constexpr std::chrono::seconds rest_max{5};
    static constexpr std::chrono::seconds retry_min{1};
    static constexpr std::chrono::seconds retry_max{60};

    SinkPace(std::chrono::milliseconds wait_min, std::chrono::milliseconds wait_max);

    void changed(TimePoint now);
    void hurry() { rested_at_.reset(); }  // The next change waits only for `wait_min`.
    void began(TimePoint now);            // an attempt, with all changes so far
    void ended(TimePoint now, Attempt attempt);

    [[nodiscard]] TimePoint next() const;  // TimePoint::max(): not before a change
    [[nodiscard]] std::chrono::milliseconds waits() const { return wait_min_ + wait_max_; }

private:
    std::chrono::milliseconds wait_min_;
    std::chrono::milliseconds wait_max_;
    std::optional<TimePoint> changed_at_;  // the first change that no attempt has seen
    TimePoint began_at_;
    bool is_recheck_ = false;             // The attempt has nothing new for the target.
    std::optional<TimePoint> rested_at_;  // after the last attempt
    TimePoint again_ = TimePoint::max();
    coord::Backoff retry_{retry_min, retry_max};
};

// Returns a warning if the sink is set to wait longer than SinkPace allows; empty if it is not.
std::string warn_of_long_wait(const config::SinkConfig& sink);

}  // namespace agent::sinks
