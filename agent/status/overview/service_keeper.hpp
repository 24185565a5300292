#pragma once
// Remembers the services of the cluster in /roster/expected, and marks those that are missed.
//
// Fed by:  the catalog's publications, ExpectationStore, and /roster/failures; on the master, the
//          reports of sinks.
// Read by: ExpectationStore, on every agent.
// Thread:  agent.
// Holds:   only the master writes, in transactions of many records. It checks the version of each
//          znode, so that it overwrites neither a command nor a later master. Unless it has seen a
//          service's end, a new master waits until every host had time to connect. A deregistration
//          counts after two seconds, because the host's report of a failure may come later.
// Fails:   writes that the core refuses are retried after a second, and are a notice meanwhile.

#include "agent/base/host/ending.hpp"
#include "agent/base/model/problem.hpp"
#include "agent/discovery/catalog/views.hpp"
#include "agent/discovery/expectations/expectation_store.hpp"
#include "coord/base/async.hpp"
#include "coord/client/client.hpp"

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>

namespace agent::overview {

struct ServiceKeeperOptions {
    std::function<std::int64_t()> clock_ms;  // the cluster's time
    // How long a new master waits, after a session timeout, before it judges all services.
    std::chrono::milliseconds patience{30'000};
};

class ServiceKeeper {
public:
    ServiceKeeper(coord::Client& client,
                  expectations::ExpectationStore& store,
                  ServiceKeeperOptions options);
    ~ServiceKeeper();
    ServiceKeeper(const ServiceKeeper&) = delete;
    ServiceKeeper& operator=(const ServiceKeeper&) = delete;

    void start();
    // Call it before the master resigns. It writes what it knows, for about a second at most: no
    // other agent may have seen it.
    coord::Task<void> stop(host::Ending ending);
    void publish(const catalog::Publication& publication);
    void publish(const expectations::Expectations& expectations);
    [[nodiscard]] Problems problems() const;

    // While this agent is the master.
    void begin();
    void end();

private:
    struct State;
    std::shared_ptr<State> state_;
};

}  // namespace agent::overview
