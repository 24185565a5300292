#pragma once
// Ages the times of day in records on the steady clock, from when this agent first sees them.
//
// Thread:  its owner's. Pure: time is an argument.
// Holds:   once a stamp is noted, a step of the time of day does not change its age.

#include "agent/base/model/now.hpp"

#include <chrono>
#include <cstdint>
#include <map>
#include <utility>

namespace agent {

class Ages {
public:
    // Returns the age. `is_news`: if the stamp is not known yet, its event has just happened,
    // whatever the clock of its writer says.
    std::chrono::milliseconds note(std::int64_t stamp_ms, Now now, bool is_news = false) {
        noted_.insert(unused_.extract(stamp_ms));
        const auto then = is_news ? now.steady : now.estimate(stamp_ms);
        return age_at(noted_.try_emplace(stamp_ms, then).first->second, now.steady);
    }
    // Estimates the time of a stamp that was not noted since forget_unused().
    [[nodiscard]] SteadyTime find(std::int64_t stamp_ms, Now now) const {
        return has(stamp_ms) ? noted_.at(stamp_ms) : now.estimate(stamp_ms);
    }
    [[nodiscard]] bool has(std::int64_t stamp_ms) const { return noted_.contains(stamp_ms); }
    // Call it before each round of note(). It forgets the stamps that the last round has left out.
    void forget_unused() { unused_ = std::exchange(noted_, {}); }

private:
    std::map<std::int64_t, SteadyTime> noted_;
    std::map<std::int64_t, SteadyTime> unused_;
};

}  // namespace agent
