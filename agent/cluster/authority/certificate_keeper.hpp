#pragma once
// Renews this host's certificate, follows the cluster to a new authority, and asks the servers
// whether this host was revoked when it has had no connection for a session timeout.
//
// Fed by:  HostMembership, with the session and what other servers send; a timer.
// Read by: HostMembership.
// Thread:  agent.
// Holds:   a server uses a new authority only once the cluster has accepted it, and then restarts.
//          The servers restart one after the other. An agent then trusts only the new authority,
//          and confirms that to a server once it is saved.
// Fails:   errors are logged, and the work is retried.

#include "agent/base/model/problem.hpp"
#include "agent/cluster/authority/authority_tree.hpp"
#include "agent/cluster/authority/credentials.hpp"
#include "agent/cluster/authority/join_messages.hpp"
#include "coord/base/backoff.hpp"
#include "coord/base/fault.hpp"
#include "coord/base/loop.hpp"
#include "coord/client/client.hpp"

#include <boost/asio/io_context.hpp>

#include <chrono>
#include <cstdint>
#include <filesystem>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace agent::authority {

// Returns how long this server waits, so that the servers restart one after the other.
std::chrono::seconds turn_of(std::string_view address, std::vector<std::string> servers);

class CertificateKeeper {
public:
    struct Surroundings {
        coord::Client& client;
        std::function<std::uint64_t()> member;  // this server's id in the core
        std::function<void(std::string why)> restart;
        std::function<coord::Task<void>()> end_change;            // see Admissions
        std::function<coord::Task<void>()> look_after_list = {};  // of the admitted hosts
        // Of a sidecar or a disposable host: with this token it gets back in if the cluster has
        // forgotten it.
        std::filesystem::path token_file = {};
        // cluster.servers. All servers that this host knows may have been replaced.
        std::vector<std::string> listed_servers = {};
        // Gets the answer of a server while this host has no session.
        std::function<void(const JoinAnswer&)> on_answer = {};
    };

    // `credentials` are those of `directory`, and must outlive this object. `published`: the IP
    // address of a server that is known by a name.
    CertificateKeeper(boost::asio::io_context& io,
                      std::filesystem::path directory,
                      std::string node,
                      Credentials& credentials,
                      std::function<std::int64_t()> clock_ms,
                      std::string published = {});

    // A server signs its own certificate, so a cluster that was off for months can start again.
    void certify_server(std::uint64_t member);
    [[nodiscard]] CertifiedHost self(std::uint64_t member) const;

    void start(Surroundings surroundings);
    void stop() { loop_.stop(); }
    void on_session_state(coord::SessionState state);
    // Checks which authority signs the cluster's certificates now.
    coord::Task<void> follow();
    // Whether this server has a new authority, and is about to restart with it.
    [[nodiscard]] bool is_taking_over() const { return is_taking_over_; }
    // Makes a new authority for the cluster, with the keys of its other servers.
    CertificateAuthority replace_authority(std::vector<std::string> servers);
    // Stores an authority from another server: it may be the cluster's next one.
    void prepare(CertificateAuthority next);

private:
    // Whether the cluster has another authority than this host.
    [[nodiscard]] bool is_behind() const;
    // Whether the servers may still be waiting for this agent to follow.
    [[nodiscard]] bool is_awaited() const;
    [[nodiscard]] bool is_still_lost() const;
    [[nodiscard]] bool needs_certificate() const;
    [[nodiscard]] bool is_due() const;
    coord::Task<void> take_next();
    void forget_former();
    coord::Task<void> work();
    coord::Task<void> renew();
    // Returns the first certificate, or else the refusal that says most.
    coord::Task<JoinAnswer> ask_servers();
    coord::Task<JoinAnswer> ask(std::string server);
    void take(const JoinAnswer& answer);

    boost::asio::io_context& io_;
    const std::filesystem::path directory_;
    const std::string node_;
    const std::string published_;
    Credentials& credentials_;
    const std::function<std::int64_t()> clock_ms_;  // milliseconds since 1970
    std::optional<Surroundings> around_;
    std::optional<CertificateAuthority> next_;
    std::chrono::seconds next_after_{0};  // how long this server waits before it restarts
    std::string current_;      // the key of the cluster's authority; empty: not known yet
    bool has_former_ = false;  // the cluster still accepts the authority before `current_`
    std::string confirmed_;  // the key of the authority that a server knows this host to have saved
    std::string unsaved_;    // the key of an authority that it has received, but could not save
    bool is_lost_ = false;   // there was no session at the last check
    // Between checks while the cluster changes its authority.
    coord::Backoff backoff_{std::chrono::seconds(5), std::chrono::seconds(600)};
    bool is_taking_over_ = false;
    std::size_t rounds_ = 0;  // of asking the servers; each shows another token of the file
    coord::Fault expiring_{"agent.authority", "authority_ending", coord::Severity::soon};
    coord::Fault unrenewed_{"agent.authority", "certificate_not_renewed", coord::Severity::soon};
    coord::Fault revoked_{"agent.authority", host_is_revoked, coord::Severity::problem};
    coord::Loop loop_{io_, "keep certificate", {}, [this](const auto&) { return work(); }};
};

}  // namespace agent::authority
