#pragma once
// Lets this host join another cluster, unless it would lose more than the caller accepts.
//
// Fed by:  `roster join`; AutoJoin.
// Read by: the next start, which finds the credentials, and moves the former core's data aside.
// Thread:  agent.
// Holds:   a host that others depend on cannot leave. An interrupted attempt can be repeated with
//          the same token, and joining the same cluster again changes nothing. An agent that
//          becomes a server keeps its key and its session, so its services stay in the answers.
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
#include <utility>
#include <vector>

namespace agent::authority {

class Joining {
public:
    // `credentials`: of this host's present cluster, if there is one.
    Joining(const ThisHost& host, const std::optional<Credentials>& credentials);

    // `discard`: even if that loses keys, DNS names or members.
    coord::Task<ClusterAnswer> join(std::string text, bool discard);
    // As a host without a core, with a token of cluster.token_file.
    coord::Task<ClusterAnswer> join_from_file(JoinToken token);
    // As a server. `own`: its entry in cluster.servers; empty: it goes by its address. The answers
    // of `servers` are added to `refusals`.
    using Refusals = std::vector<std::pair<std::string, JoinAnswer>>;
    coord::Task<ClusterAnswer> join_by_secret(std::string secret,
                                              std::string own,
                                              std::vector<std::string> servers,
                                              Refusals& refusals);
    // Names the key with which this host joins.
    [[nodiscard]] std::string id() const;

private:
    struct Attempt {
        JoinToken token;            // without an authority and a secret if there is a shared one
        std::string own;            // its entry in cluster.servers, if it has one
        std::string shared_secret;  // empty: the token admits the host
        std::vector<std::string> servers = {};  // to ask, with a shared secret
        Refusals* refusals = nullptr;
        bool is_from_file = false;
        bool is_promotion = false;  // An agent of the cluster becomes a server.
    };

    [[nodiscard]] bool is_member(const JoinToken& token) const;
    [[nodiscard]] std::string key_to_join() const;
    coord::Task<bool> is_of_own_cluster(JoinToken token);
    coord::Task<bool> is_turned_away(JoinToken token);
    coord::Task<std::string> find_duty();
    coord::Task<std::string> find_own_loss();
    coord::Task<ClusterAnswer> join_alone(Attempt attempt);
    coord::Task<ClusterAnswer> join_with(Attempt attempt);
    coord::Task<std::vector<std::string>> list_servers(Attempt attempt);
    coord::Task<JoinAnswer> ask_servers(Attempt attempt, JoinRequest request);
    [[nodiscard]] std::string find_fault(const JoinAnswer& answer, const Attempt& attempt) const;

    const ThisHost& host_;
    const std::optional<Credentials>& credentials_;
    std::shared_ptr<coord::Awaited<bool>> last_attempt_;
    bool has_joined_ = false;  // and is about to restart
    bool has_next_core_ = false;
};

}  // namespace agent::authority
