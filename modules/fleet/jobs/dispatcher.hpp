#pragma once
// The master's side of jobs: writes what the Planner decides.
//
// Fed by:  Master; JobCache, with each change; the catalog, when hosts come and go.
// Thread:  agent.
// Holds:   a master first writes its number into /roster/orders, unless a higher one is there. Each
//          of its transactions checks that znode's version. So the core refuses all writes of an
//          earlier master, and no host ever sees one.
// Fails:   a write that fails is planned again.

#include "coord/client/client.hpp"
#include "modules/fleet/jobs/job_cache.hpp"
#include "modules/fleet/jobs/planner.hpp"

#include <cstdint>
#include <functional>
#include <memory>
#include <string>

namespace agent::jobs {

struct DispatcherOptions {
    std::function<Presence(const std::string& host)> find_host;
    std::function<bool()> knows_hosts;       // false while `find_host` may be out of date
    std::function<std::int64_t()> clock_ms;  // the core's; 0: unknown
    std::function<bool(const std::string& host)> is_forgotten = {};  // see Situation
};

// Dispatches from its construction to its destruction. The cache must outlive the io_context's run.
class Dispatcher {
public:
    Dispatcher(coord::Client& client,
               JobCache& cache,
               coord::Zxid fence,
               DispatcherOptions options);
    ~Dispatcher();
    Dispatcher(const Dispatcher&) = delete;
    Dispatcher& operator=(const Dispatcher&) = delete;

    // The index or the hosts have changed.
    void wake();

private:
    struct State;
    std::shared_ptr<State> state_;
};

}  // namespace agent::jobs
