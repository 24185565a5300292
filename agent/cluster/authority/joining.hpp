#pragma once
// Lets this host join another cluster, unless it would lose more than the caller accepts.
//
// Fed by:  `roster join`.
// Read by: the next start, which finds the credentials, and moves the former core's data aside.
// Thread:  agent.
// Holds:   a host that others depend on cannot leave. An interrupted attempt can be repeated with
//          the same token.
// Fails:   a sentence for the user. Nothing has changed then.

#include "agent/cluster/authority/credentials.hpp"
#include "agent/cluster/authority/join_token.hpp"
#include "agent/cluster/authority/this_host.hpp"
#include "coord/base/async.hpp"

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

private:
    coord::Task<bool> has_others(std::vector<std::string> names);
    coord::Task<std::string> find_duty();
    coord::Task<std::string> find_loss();
    coord::Task<ClusterAnswer> join_with(JoinToken token);

    const ThisHost& host_;
    const std::optional<Credentials>& credentials_;
    bool is_joining_ = false;
};

}  // namespace agent::authority
