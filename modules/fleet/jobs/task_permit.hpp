#pragma once
// Takes a task through the gate, and says in the task what it waits for.
//
// Fed by:  the handlers, with what the task may take out of service.
// Thread:  agent.
// Holds:   only a task of a job with a batch waits, and only without --force. Others get a warning.
//          The permit of an abandoned task stays, for the process that resumes it.

#include "agent/discovery/gate/gate.hpp"
#include "modules/fleet/jobs/task_handler.hpp"

#include <chrono>
#include <string>

namespace agent::jobs {

class TaskPermit {
public:
    TaskPermit(gate::Gate& gate, ClaimedTask& claimed);
    ~TaskPermit() { release(); }
    TaskPermit(const TaskPermit&) = delete;
    TaskPermit& operator=(const TaskPermit&) = delete;

    // Both add to the request what the task says. If take() returns false, the task is over or
    // abandoned. Otherwise, report it: it waits no more.
    coord::Task<bool> take(gate::Request request, std::chrono::milliseconds patience);
    void resume(gate::Request request);  // for work that has begun
    void release();

private:
    [[nodiscard]] gate::Request complete(gate::Request request) const;

    gate::Gate& gate_;
    ClaimedTask& claimed_;
    std::string holder_;
};

}  // namespace agent::jobs
