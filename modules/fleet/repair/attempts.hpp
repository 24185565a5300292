#pragma once
// The budget of one instance: how often it may be repaired, and how long the pauses are.
//
// Fed by:  Repairer.
// Thread:  any; it has no clock.
// Holds:   no `window` has more than `attempts_max` attempts. The pause doubles with each. If
//          another one is wanted after the last, there is none for `cool_down`.

#include "modules/fleet/repair/settings.hpp"

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>

namespace agent::repair {

using Time = std::chrono::steady_clock::time_point;

enum class Allowance : std::uint8_t { granted, pausing, spent };

class Attempts {
public:
    // Call it when an attempt is wanted.
    Allowance ask(Time now, const RepairConfig& budget);
    // An attempt has ended. `has_helped`: the instance is well.
    void add(Time now, bool has_helped);

    [[nodiscard]] std::size_t count() const { return recent_.size(); }
    // Whether anything is left that limits the next attempt.
    [[nodiscard]] bool matters(Time now, const RepairConfig& budget) const;

private:
    std::deque<Time> recent_;
    unsigned in_vain_ = 0;  // in a row, however long they took
    std::optional<Time> spent_at_;
};

}  // namespace agent::repair
