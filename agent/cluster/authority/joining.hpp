#pragma once
// Lets this host join another cluster, unless it would lose more than the caller accepts.
//
// Fed by:  `roster join`; AutoJoin.
// Read by: the next start, which finds the credentials, and moves the former core's data aside.
// Thread:  agent.
// Holds:   a host that others depend on cannot leave. An interrupted attempt can be repeated with
//          the same token, and joining the same cluster again changes nothing.
// Fails:   a sentence for the user. Nothing has changed then.

#include "agent/cluster/authority/credentials.hpp"
#include "agent/cluster/authority/join_messages.hpp"
#include "agent/cluster/authority/join_token.hpp"
#include "agent/cluster/authority/this_host.hpp"
#include "coord/base/async.hpp"
#include "coord/base/awaited.hpp"

#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace agent::authority {

class Joining {
public:
    // `credentials`: of this host's present cluster, if there is one.
    Joining(const ThisHost& host, const std::optional<Credentials>& credentials);

    // `discard`: even if that loses keys, DNS names or members.
    coord::Task<ClusterAnswer> join(std::string text, bool discard);
    // As a server without a core. `own`: its entry in cluster.servers.
    coord::Task<ClusterAnswer> join_by_secret(std::string secret, std::string own);
    // Returns what this host would lose in another cluster; empty: only data that comes back by
    // itself.
    coord::Task<std::string> find_loss();

private:
    struct Attempt {
        JoinToken token;            // without an authority and a secret if there is a shared one
        std::string own;            // its entry in cluster.servers, if it has one
        std::string shared_secret;  // empty: the token has an invitation
    };

    // The other nodes in this host's cluster. The search ends at the first host.
    struct Others {
        bool has_hosts = false;
        bool has_machines = false;  // without an agent
    };

    [[nodiscard]] bool is_member(const JoinToken& token) const;
    coord::Task<bool> is_turned_away(JoinToken token);
    coord::Task<Others> find_others(std::vector<std::string> names);
    coord::Task<std::string> find_duty();
    coord::Task<ClusterAnswer> join_alone(Attempt attempt);
    coord::Task<ClusterAnswer> join_with(Attempt attempt);
    coord::Task<JoinAnswer> ask_servers(Attempt attempt, JoinRequest request);

    const ThisHost& host_;
    const std::optional<Credentials>& credentials_;
    std::shared_ptr<coord::Awaited<bool>> last_attempt_;
    bool has_joined_ = false;  // and is about to restart
    bool has_next_core_ = false;
};

}  // namespace agent::authority
