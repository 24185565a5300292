#pragma once
// Brings this host into the cluster of [cluster] without a person: as a server by the shared
// secret, or with the token in a file. It tries until that works.
//
// Fed by:  HostMembership, if this host belongs to no cluster, or should be a server and is none.
// Read by: the next start, which finds the credentials; `roster status`.
// Thread:  agent.
// Holds:   a host that waits has no core, so it acknowledges no write that joining would lose. A
//          core from earlier runs is set aside only at the start: see keeps_core().
// Fails:   the reason is a problem of this host.

#include "agent/cluster/authority/cluster_door.hpp"
#include "agent/cluster/authority/first_server.hpp"
#include "agent/cluster/authority/founders.hpp"
#include "agent/cluster/authority/joining.hpp"
#include "agent/cluster/authority/this_host.hpp"
#include "coord/base/async.hpp"
#include "coord/base/fault.hpp"

#include <boost/asio/steady_timer.hpp>

#include <memory>
#include <string>
#include <vector>

namespace agent::authority {

class AutoJoin {
public:
    // `is_member`: this host is an agent of the cluster, or a server that it has replaced.
    AutoJoin(const ThisHost& host, Joining& joining, bool is_member);

    void start();
    void stop();
    // Why the last attempt has failed.
    [[nodiscard]] const std::string& waits_for() const { return waits_for_; }

private:
    // What cluster.servers says about this host.
    struct Place {
        std::string entry = {};                 // that is this host's; empty: none is
        std::string address = {};               // its own among those of the entry
        std::vector<std::string> others = {};   // the other addresses of that entry
        std::vector<std::string> servers = {};  // all others to ask, with their port
        std::string unresolved = {};            // why an entry has no address
    };

    coord::Task<void> run();
    coord::Task<ClusterAnswer> attempt();
    coord::Task<ClusterAnswer> give_up_core();
    coord::Task<ClusterAnswer> use_tokens();
    coord::Task<Place> find_place();
    coord::Task<ClusterAnswer> join_or_found(Place place);
    [[nodiscard]] std::string open_port();
    // With cluster.voters, once all `refusals` are from empty servers.
    ClusterAnswer found_with(const Joining::Refusals& refusals, const std::string& address);

    const ThisHost& host_;
    Joining& joining_;
    const bool is_member_;
    std::shared_ptr<FirstServer> first_;  // while this host may found the cluster
    EmptyServer self_;                    // with cluster.voters
    std::string waits_for_ = "this host is joining its cluster";
    coord::Fault outside_{"agent.authority", "cluster_not_joined", coord::Severity::problem};
    coord::Fault no_server_{"agent.authority", "server_not_admitted", coord::Severity::notice};
    boost::asio::steady_timer pause_;
    bool is_stopped_ = false;
};

}  // namespace agent::authority
