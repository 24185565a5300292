#pragma once
// The engine for everything that many hosts do together. A server's agent creates a job, the
// master gives the hosts their tasks, and each host claims its task before it acts.
//
// Fed by:  http, with new jobs; the catalog and the bulletins; Master, when this agent must give out tasks.
// Read by: http, through cache(); the handlers.
// Thread:  agent. metrics() may be called from any thread.
// Holds:   jobs are off unless the core keeps others from writing them: see check_enabled().

#include "agent/cluster/bulletins/bulletins.hpp"
#include "agent/discovery/catalog/catalog.hpp"
#include "agent/discovery/expectations/expectation.hpp"
#include "coord/base/fallible.hpp"
#include "coord/base/metrics.hpp"
#include "coord/client/client.hpp"
#include "modules/fleet/jobs/job_request.hpp"
#include "modules/fleet/jobs/task_handler.hpp"

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

namespace agent::jobs {

class JobCache;
class OwnProgress;

struct JobEngineOptions {
    std::string node;
    bool is_server = false;                  // this agent runs a server of the core
    std::function<bool()> is_guarded;        // whether access_control is "on"
    std::function<std::int64_t()> clock_ms;  // the core's, since 1970
    bool is_member = false;                  // a plain one of a cluster, with a certificate
};

class JobEngine {
public:
    JobEngine(coord::Client& client, const catalog::Catalog& catalog, JobEngineOptions options);
    ~JobEngine();
    JobEngine(const JobEngine&) = delete;
    JobEngine& operator=(const JobEngine&) = delete;

    // Call it before start(). The handler must stay until stop().
    void add(const std::string& kind, TaskHandler& handler);
    // Replaces what this host offers of one kind. It gets tasks only for these.
    void offer(const std::string& kind, std::vector<Offer> offers);

    void start();
    void stop();
    void on_session_state(coord::SessionState state);
    void publish(const catalog::Publication& publication);
    void publish(const bulletins::Bulletins& bulletins);
    void publish(const expectations::Expectations& expectations);
    void begin(coord::Zxid fence);  // as the master
    void end();

    // Fails if jobs are off.
    coord::Fallible check_enabled() const;
    // These two need a server's agent.
    coord::Task<JobAnswer> submit(JobRequest request);
    coord::Task<JobAnswer> cancel(Number number, std::string by, coord::Note note);
    // All jobs, tasks and offers. Null unless this agent runs a server.
    [[nodiscard]] JobCache* cache() const;
    // Whether the host is revoked or forgotten. Its offers stay in the cache for a while.
    [[nodiscard]] bool has_left(const std::string& host) const;
    // Whether this host carries out that job now.
    [[nodiscard]] bool is_performing(Number number) const;
    [[nodiscard]] OwnProgress& progress() const;

    [[nodiscard]] std::vector<coord::Metric> metrics() const;
    [[nodiscard]] Problems problems() const;

private:
    struct State;
    std::shared_ptr<State> state_;
};

}  // namespace agent::jobs
