#pragma once
// The coordination core that this agent uses: embedded in it, an existing ensemble, or none while
// the host waits for its cluster.
//
// Fed by:  the configuration; the http thread, with operators' commands.
// Read by: the agent's client, which connects to it; http, for its status.
// Thread:  agent; door() and status() are for any thread.
// Fails:   wait() throws what the embedded core threw at its start.

#include "agent/base/config/config.hpp"
#include "agent/base/host/interface.hpp"
#include "agent/base/net/ensemble.hpp"
#include "agent/cluster/authority/host_membership.hpp"
#include "agent/cluster/rights/core_gate.hpp"
#include "agent/discovery/catalog/views.hpp"
#include "agent/status/overview/server_clock.hpp"
#include "coord/client/client.hpp"
#include "coord/server/backups.hpp"
#include "coord/server/server.hpp"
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

// A server of the core that runs in this process. Any thread may call it.
class EmbeddedCore : public host::Interface {
public:
    // Waits until the data is read and the sockets are bound. Call it before the functions below.
    virtual void wait() = 0;

    [[nodiscard]] virtual std::uint16_t port() const = 0;  // of the first listener
    [[nodiscard]] virtual coord::Server& server() = 0;
    [[nodiscard]] virtual boost::asio::io_context& io() = 0;  // of the server
    [[nodiscard]] virtual std::vector<coord::Metric> metrics() const = 0;
};

class Core {
public:
    static constexpr bool raises_faults = true;
    static constexpr const char* dialled_address =
        "127.0.0.1:2181";  // stands for the embedded core

    using Embed = std::function<std::unique_ptr<EmbeddedCore>(coord::ServerOptions,
                                                              std::optional<coord::BackupOptions>)>;
    using Serve = std::function<void(const std::shared_ptr<coord::EstablishedTls>&)>;

    // Starts the embedded core, if this host has one.
    Core(boost::asio::io_context& io,
         const config::Config& config,
         authority::HostMembership& membership,
         const Embed& embed,
         const host::Clocks& clocks);

    // `http` gets connections of the cluster's hosts to the HTTP API, and `site` those of other
    // sites. Call it before `io` runs.
    void serve(Serve http, Serve site);
    // The same for hosts whose connections to the embedded core fall silent.
    void on_silence(std::function<void(const coord::HostSilence&)> told) {
        on_silence_ = std::move(told);
    }
    // False in a cluster without its own certificates, and with guard.silent_after = "0s".
    [[nodiscard]] bool minds_silence() const {
        return is_of_cluster_ && config_.guard.silent_after.count() > 0;
    }

    // Waits until the embedded core has read its data and bound its sockets.
    void wait();
    // Call these after wait().
    [[nodiscard]] std::string address() const;  // for clients on this host
    [[nodiscard]] std::uint64_t member() const;
    [[nodiscard]] bool has_leader() const;
    [[nodiscard]] bool is_full() const;  // Only for a server: its disk is below the reserve.
    [[nodiscard]] http::CoreDoor door();
    // Cheaper than the door's list, because it does not count the agents. Empty unless embedded.
    [[nodiscard]] std::function<coord::Task<coord::MembershipAnswer>()> server_list();
    [[nodiscard]] http::CoordStatus status(bool is_connected) const;
    // Returns why there is no session yet; empty: unknown.
    [[nodiscard]] std::string waits_for() const;
    // Calls `then` on the agent's thread, after the core's thread has run its pending work.
    void turn(std::function<void()> then);

    [[nodiscard]] bool is_embedded() const { return embedded_ != nullptr; }
    // No other agent can join this one's core.
    [[nodiscard]] bool is_alone() const { return embedded_ && config_.coord.peer_listen.empty(); }
    // Whether the agent has an embedded core, and a certificate for the other servers.
    [[nodiscard]] bool has_fallback() const { return embedded_ && is_of_cluster_; }
    // Null unless embedded.
    [[nodiscard]] overview::ServerClock* clock() { return embedded_ ? &clock_ : nullptr; }
    // The ensemble whose catalog is in the data directory.
    [[nodiscard]] const std::string& ensemble() const { return ensemble_; }
    [[nodiscard]] coord::ClientOptions client_options(host::Prober& prober);

    void reload(const std::shared_ptr<const rights::Permissions>& permissions);
    void reload_tls();
    // Tells the gate which names belong to hosts: agents can write only under their own.
    void publish(const catalog::Publication& publication);
    void on_session_state(coord::SessionState state);
    void stop();                           // ends the queries to an existing ensemble
    coord::Task<void> send_agents_away();  // before a stop: see coord::Server
    void end() { embedded_.reset(); }
    [[nodiscard]] std::vector<coord::Metric> metrics() const;

private:
    coord::ServerOptions server_options(authority::HostMembership& membership);

    boost::asio::io_context& io_;
    const config::Config& config_;
    const authority::HostMembership& membership_;
    std::string ensemble_ = "embedded";
    bool is_of_cluster_;  // its servers are in a cluster with an authority
    Serve serve_http_;
    Serve serve_site_;
    std::function<void(const coord::HostSilence&)> on_silence_;
    overview::ServerClock clock_;
    std::optional<rights::CoreGate> gate_;  // on the core's thread
    std::unique_ptr<EmbeddedCore> embedded_;
    std::optional<net::Ensemble> foreign_;  // without an embedded core
};

}  // namespace agent::main
