#pragma once
// A host's side of jobs: publishes what it offers, claims its tasks, and reports on them.
//
// Fed by:  /roster/turns/<node>.
// Read by: the handlers.
// Thread:  agent.
// Holds:   a handler begins only after the claim is committed, and a claim succeeds once. A task
//          that an earlier process has claimed is resumed, never begun again. A host that has never
//          offered anything follows nothing.
// Fails:   reports are retried until they are committed, or their task is removed.

#include "coord/base/fallible.hpp"
#include "coord/base/metrics.hpp"
#include "coord/client/client.hpp"
#include "modules/fleet/jobs/task_handler.hpp"

#include <functional>
#include <memory>
#include <string>
#include <vector>

namespace agent::jobs {

struct TaskReceiverOptions {
    std::string node;
    std::function<bool()> is_ready;  // tasks wait while this is false: call look() afterwards
    std::function<coord::Fallible()> check_enabled;  // tasks are refused if it fails
};

class TaskReceiver {
public:
    TaskReceiver(coord::Client& client, TaskReceiverOptions options);
    ~TaskReceiver();
    TaskReceiver(const TaskReceiver&) = delete;
    TaskReceiver& operator=(const TaskReceiver&) = delete;

    void add(const std::string& kind, TaskHandler& handler);
    void offer(const std::string& kind, std::vector<Offer> offers);

    void start();
    void stop();
    void on_session_state(coord::SessionState state);
    void look();

    [[nodiscard]] bool is_performing(Number number) const;
    // Callable from any thread.
    [[nodiscard]] std::vector<coord::Metric> metrics() const;

private:
    struct State;
    std::shared_ptr<State> state_;
};

}  // namespace agent::jobs
