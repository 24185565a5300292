#pragma once
// Remembers the hosts that belong to the cluster, and tells everybody which of them are absent, and
// how the core's servers are.
//
// Fed by:  the catalog's publications; on the master, /roster/hosts and the core's leader.
// Read by: BulletinStore, which tells the other agents.
// Thread:  agent.
// Holds:   only the master writes /roster/hosts, once a second at most, and up to 500 hosts in
//          one transaction. It checks the version of each znode, so that an older master overwrites
//          nothing. Unless it has seen a host's session end, a new master waits until every host
//          had time to connect before it calls one lost.
// Fails:   writes that the core refuses are logged, and retried after a second.

#include "agent/base/host/ending.hpp"
#include "agent/cluster/bulletins/bulletin_store.hpp"
#include "agent/discovery/catalog/views.hpp"
#include "coord/base/async.hpp"
#include "coord/base/membership.hpp"
#include "coord/client/client.hpp"

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>

namespace agent::overview {

struct HostKeeperOptions {
    std::function<std::int64_t()> clock_ms;  // the cluster's time
    // Asks the core's leader for its servers; empty: the core is an existing ensemble.
    std::function<coord::Task<coord::MembershipAnswer>()> list_servers = {};
    // How long a new master waits, after a session timeout, before it judges all hosts.
    std::chrono::milliseconds patience{30'000};
};

class HostKeeper {
public:
    static constexpr bool has_no_problems = true;

    HostKeeper(coord::Client& client,
               bulletins::BulletinStore& bulletins,
               HostKeeperOptions options);
    ~HostKeeper();
    HostKeeper(const HostKeeper&) = delete;
    HostKeeper& operator=(const HostKeeper&) = delete;

    void publish(const catalog::Publication& publication);
    // While this agent is the master.
    void begin();
    void end();
    // Call it before the master resigns. It writes what it has seen, for a second at most: the next
    // master would take a host that has just stopped for lost.
    coord::Task<void> stop(host::Ending ending);

    enum class Forgotten { done, unknown, refused, failed };
    // Takes an absent host off the list, on any agent of a server. `refused`: this is none. The
    // master writes the record of a host that is here again.
    coord::Task<Forgotten> forget(std::string node);

private:
    struct State;
    std::shared_ptr<State> state_;
};

}  // namespace agent::overview
