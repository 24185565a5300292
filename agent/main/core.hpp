#pragma once
// The coordination core that this agent uses: embedded in it, an existing ensemble, or none while
// the host waits for its cluster.
//
// Fed by:  Agent, with the configuration; the http thread, with operators' commands.
// Read by: Agent, whose client connects to it; http, for its status.
// Thread:  agent; door() and status() are for any thread.
// Fails:   wait() throws what the embedded core threw at its start.

#include "agent/base/config/config.hpp"
#include "agent/base/net/ensemble.hpp"
#include "agent/cluster/authority/host_membership.hpp"
#include "agent/cluster/rights/core_gate.hpp"
#include "agent/discovery/catalog/views.hpp"
#include "agent/main/core_thread.hpp"
#include "coord/client/client.hpp"
#include "http/consul/parts.hpp"
#include "http/server/options.hpp"

#include <boost/asio/io_context.hpp>

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace agent::main {

class Core {
public:
    static constexpr bool raises_faults = true;

    using Serve = std::function<void(std::shared_ptr<coord::EstablishedTls>)>;

    // Starts the embedded core. `serve_http` gets connections of the cluster's hosts to the HTTP
    // API, and `serve_site` those of other sites.
    Core(boost::asio::io_context& io,
         const config::Config& config,
         authority::HostMembership& membership,
         const Serve& serve_http,
         const Serve& serve_site);

    // Waits until the embedded core has read its data and bound its sockets.
    void wait();
    // Call these after wait().
    [[nodiscard]] std::string address() const;  // for clients on this host
    [[nodiscard]] std::uint64_t member() const;
    [[nodiscard]] bool has_leader() const;
    [[nodiscard]] http::CoreDoor door();
    // Cheaper than the door's list, because it does not count the agents.
    coord::Task<coord::MembershipAnswer> list_servers();
    [[nodiscard]] http::CoordStatus status(bool is_connected) const;
    // Returns why there is no session yet; empty: unknown.
    [[nodiscard]] std::string waits_for() const;
    // Calls `then` on the agent's thread, after the core's thread has run its pending work.
    void turn(std::function<void()> then);

    [[nodiscard]] bool is_embedded() const { return thread_.has_value(); }
    // The ensemble whose catalog is in the data directory.
    [[nodiscard]] const std::string& ensemble() const { return ensemble_; }
    [[nodiscard]] coord::ClientOptions client_options();

    void reload(const std::shared_ptr<const rights::Permissions>& permissions);
    void reload_tls();
    // Tells the gate which names belong to hosts: agents can write only under their own.
    void publish(const catalog::Publication& publication);
    void on_session_state(coord::SessionState state);
    void stop();  // ends the queries to an existing ensemble
    void end() { thread_.reset(); }
    [[nodiscard]] std::vector<coord::Metric> metrics() const;

private:
    void
    embed(authority::HostMembership& membership, const Serve& serve_http, const Serve& serve_site);

    boost::asio::io_context& io_;
    const config::Config& config_;
    const authority::HostMembership& membership_;
    std::string ensemble_ = "embedded";
    bool is_of_cluster_;                    // its servers are in a cluster with an authority
    std::optional<rights::CoreGate> gate_;  // on the core's thread
    std::optional<CoreThread> thread_;
    std::optional<net::Ensemble> foreign_;  // without an embedded core
};

}  // namespace agent::main
