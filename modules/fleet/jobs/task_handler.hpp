#pragma once
// Carries out one kind of job on this host.
//
// Fed by:  TaskReceiver, with each task of this kind, once the host's claim is committed.
// Thread:  agent.
// Holds:   perform() is called at most once for a step of a job, however often agents restart
//          or masters change. If the agent restarts before the result is committed, the new process
//          calls resume() instead. Tasks of different jobs may run at the same time.

#include "coord/base/async.hpp"
#include "modules/fleet/jobs/job.hpp"

#include <memory>

namespace agent::jobs {

// A claimed task. Change its state, why, exit_code, output, patience_ms, is_down and memo.
class ClaimedTask {
public:
    virtual ~ClaimedTask() = default;

    // Writes the task within a second.
    virtual void report() = 0;
    // Returns true once the task is committed; false if the agent stops, or the task was removed.
    virtual coord::Task<bool> commit() = 0;
    // The agent stops, or the task was removed: return soon, and leave the rest to resume().
    [[nodiscard]] virtual bool is_abandoned() const = 0;

    Number number = 0;
    HostTask task;  // `is_cancelled` becomes true when somebody cancels the job
};

// Both functions end with the task in one of the states done, failed, refused, cancelled and
// unknown. The receiver commits that.
class TaskHandler {
public:
    virtual ~TaskHandler() = default;

    virtual coord::Task<void> perform(std::shared_ptr<ClaimedTask> claimed) = 0;
    virtual coord::Task<void> resume(std::shared_ptr<ClaimedTask> claimed) = 0;
};

}  // namespace agent::jobs
