#pragma once
// This host's place in a cluster with its own authority: founds one, invites others, or joins one.
//
// Fed by:  Agent, with the configuration; the HTTP API; the core, with requests of other hosts.
// Read by: Agent, which configures the core or its client with it.
// Thread:  agent. state() may be called from any thread: a mutex guards its data.
// Holds:   <data_dir>/authority is this host's only record of its cluster. Servers, ports and
//          certificates in roster.toml take precedence. The servers in roster.toml can have an
//          authority, too, for the hosts that join.
// Fails:   the constructor throws std::runtime_error if the credentials are damaged, or if
//          [cluster] is for an agent that cannot join.

#include "agent/base/config/config_fwd.hpp"
#include "agent/base/config/settings/cluster.hpp"
#include "agent/base/host/async_mutex.hpp"
#include "agent/base/host/network.hpp"
#include "agent/cluster/authority/address_choice.hpp"
#include "agent/cluster/authority/address_watch.hpp"
#include "agent/cluster/authority/admissions.hpp"
#include "agent/cluster/authority/auto_join.hpp"
#include "agent/cluster/authority/certificate_keeper.hpp"
#include "agent/cluster/authority/cluster_door.hpp"
#include "agent/cluster/authority/credentials.hpp"
#include "agent/cluster/authority/founding.hpp"
#include "agent/cluster/authority/joining.hpp"
#include "agent/cluster/authority/replaced_servers.hpp"
#include "agent/cluster/authority/server_mover.hpp"
#include "agent/cluster/authority/this_host.hpp"
#include "coord/base/fault.hpp"
#include "coord/base/membership.hpp"
#include "coord/client/client.hpp"
#include "coord/server/server_options.hpp"

#include <boost/asio/io_context.hpp>

#include <chrono>
#include <cstdint>
#include <filesystem>
#include <functional>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

namespace agent::authority {

class HostMembership {
public:
    static constexpr bool raises_faults = true;

    struct Surroundings {
        coord::Client& client;
        std::function<std::uint64_t()> member;  // this server's id in the core
        std::function<void(std::string why)> restart;
        std::function<std::int64_t()> clock_ms;  // the cluster's: all servers judge invitations
        // Removes the instances of a revoked host from all answers.
        std::function<coord::Task<void>(std::string node)> retire;
        std::function<coord::Task<coord::MembershipAnswer>()> list_servers;  // on a server only
        decltype(ServerOrders::order) order = {};                            // the same
        decltype(ServerOrders::note) note_replaced = {};
    };

    struct Options {
        std::function<std::int64_t()> clock_ms;  // milliseconds since 1970
        // Returns the server id that the core in this directory has; creates it if it has none.
        std::function<std::uint64_t(const std::filesystem::path& core)> member_id;
        bool is_lasting = true;  // false with --dev
    };

    // Completes `config` with the address, and for the cluster that this host belongs to.
    HostMembership(boost::asio::io_context& io,
                   const host::Network& network,
                   config::Config& config,
                   Options options);

    // The cluster's name; empty: this host belongs to none.
    [[nodiscard]] std::string cluster() const;
    // Whether this host has no core until it has joined the cluster of its configuration.
    [[nodiscard]] bool is_waiting() const { return is_waiting_; }
    [[nodiscard]] std::string waits_for() const;
    [[nodiscard]] bool is_disposable() const { return credentials_ && credentials_->is_disposable; }
    // Whether this server has the session and the catalog that it had as an agent.
    [[nodiscard]] bool was_agent() const { return credentials_ && credentials_->was_agent; }
    // Sets who may connect to a server of such a cluster, and as what.
    void complete(coord::ServerOptions& options);
    void start(Surroundings surroundings);
    void stop();
    void on_session_state(coord::SessionState state);
    void publish(const bulletins::Bulletins& bulletins);

    [[nodiscard]] ClusterDoor door();
    // For links to other sites. Null unless this is a server of a cluster with an authority.
    [[nodiscard]] const Credentials* server_credentials() const;
    // Refuses if this host cannot link its cluster, not even after found_for_link().
    [[nodiscard]] ClusterAnswer check_for_link() const;
    // Gives a single agent an authority. `address` is used if this host has it.
    [[nodiscard]] ClusterAnswer found_for_link(const std::string& address) const;
    // For the address in the completed configuration.
    [[nodiscard]] AddressWatchOptions address_options(const std::string& address);

private:
    void find_credentials();
    void take_name();
    void take_credentials(config::Config& config);
    [[nodiscard]] bool seeks_cluster() const;
    // Whether the cluster knows this host by an IP address, and not by a name.
    [[nodiscard]] bool is_known_by_address() const;
    void move(const std::string& address);
    [[nodiscard]] std::string find_hindrance() const;
    [[nodiscard]] std::string find_hindrance_to_invite(HostRole role) const;
    coord::Task<ClusterAnswer> create();
    coord::Task<ClusterAnswer> replace();
    coord::Task<ClusterAnswer> invite(InvitationTerms terms, std::string address);
    coord::Task<ClusterAnswer> list_invitations();
    coord::Task<ClusterAnswer> revoke_invitation(std::string id);
    coord::Task<ClusterAnswer> join(std::string token, bool discard);
    coord::Task<ClusterAnswer> revoke(std::string node);
    coord::Task<ClusterAnswer> answer_first(coord::Task<ClusterAnswer> change);
    coord::Task<ServerSwap> replace_server(std::string old, std::string successor);
    coord::Task<AuthorityChange> find_change();
    coord::Task<std::vector<Invitation>> list_usable_invitations();

    void learn_authority(const std::string& secret);
    coord::Task<void> follow_servers();
    void take_servers(std::vector<std::string> servers, std::vector<std::string> standbys);
    void take_answer(const JoinAnswer& answer);
    coord::Task<void> look_after_list();
    void count_voters();
    coord::Task<void> list_server();
    void publish_state();

    boost::asio::io_context& io_;
    const host::Network& network_;
    const Options options_;
    const std::filesystem::path data_dir_;
    const std::filesystem::path directory_;
    const std::string node_;
    const std::string connect_;  // an existing ensemble, by roster.toml
    const std::string peers_;    // this core server's address in roster.toml; empty: none
    const bool has_tls_;         // roster.toml has a TLS port for the core's clients
    const config::ClusterConfig cluster_;
    bool is_waiting_ = false;
    AddressHints hints_;  // unless it is known by its address
    bool finds_address_;  // the published address may change
    std::optional<Credentials> credentials_;
    ServerOrders core_;
    decltype(Surroundings::list_servers) list_servers_;
    std::optional<ThisHost> here_;  // once the agent runs, as are the next two
    std::optional<Founding> founding_;
    std::optional<Joining> joining_;
    std::optional<AutoJoin> auto_join_;
    std::optional<CertificateKeeper> keeper_;  // with the credentials
    std::optional<Admissions> admissions_;     // if this host has the authority's key
    std::optional<ServerMover> mover_;         // if it has joined, and is not a server
    std::size_t changes_ = 0;                  // of the authority, in progress
    host::AsyncMutex replacing_{io_};          // The keeper has room for one next authority.
    std::string why_restart_;                  // after these changes; empty: no restart is pending
    bool is_starting_again_ = false;
    coord::Fault unused_{"agent.authority", "cluster_not_used", coord::Severity::notice};
    std::optional<std::chrono::steady_clock::time_point> lacks_voters_since_;
    coord::Fault too_few_voters_{"agent.authority", "too_few_voters", coord::Severity::problem};
    mutable std::mutex mutex_;  // guards state_
    ClusterState state_;
};

}  // namespace agent::authority
