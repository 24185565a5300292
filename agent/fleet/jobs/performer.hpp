#pragma once
// Carries out one kind of order on this host.
//
// Fed by:  Inbox, with each turn of this kind, once the host's claim is committed.
// Thread:  agent.
// Holds:   perform() is called at most once for a step of an order, however often agents restart
//          or masters change. If the agent restarts before the result is committed, the new process
//          calls resume() instead. Turns of different orders may run at the same time.

#include "agent/fleet/jobs/order.hpp"
#include "coord/base/async.hpp"

#include <memory>

namespace agent::jobs {

// A claimed turn. Change its state, why, exit_code, output, patience_ms, is_down and memo.
class Duty {
public:
    virtual ~Duty() = default;

    // Writes the turn within a second.
    virtual void report() = 0;
    // Returns true once the turn is committed; false if the agent stops, or the turn was removed.
    virtual coord::Task<bool> commit() = 0;
    // The agent stops, or the turn was removed: return soon, and leave the rest to resume().
    [[nodiscard]] virtual bool is_abandoned() const = 0;

    Number number = 0;
    Turn turn;  // `is_cancelled` becomes true when somebody cancels the order
};

// Both functions end with the turn in one of the states done, failed, refused, cancelled and
// unknown. The inbox commits that.
class Performer {
public:
    virtual ~Performer() = default;

    virtual coord::Task<void> perform(std::shared_ptr<Duty> duty) = 0;
    virtual coord::Task<void> resume(std::shared_ptr<Duty> duty) = 0;
};

}  // namespace agent::jobs
