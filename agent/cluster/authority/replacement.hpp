#pragma once
// Replaces the cluster's authority, and waits for all hosts to follow.
//
// Fed by:  `roster authority replace`; the revocation of a server; CertificateKeeper.
// Thread:  agent, on a server of the core.
// Holds:   a second replacement begins only after all servers have followed the first. A host that
//          has not followed in time is taken off the list. A forgotten host is not waited for.

#include "agent/cluster/authority/authority_tree.hpp"
#include "agent/cluster/authority/cluster_door.hpp"
#include "coord/base/async.hpp"

#include <functional>
#include <string>
#include <variant>
#include <vector>

namespace agent::authority {

// Returns a new authority for the servers with these keys.
using MakeAuthority = std::function<CertificateAuthority(std::vector<std::string> servers)>;

// Makes the next authority for all servers except the one with the key `revoked`. Returns the
// operation that names it in the tree.
coord::Task<std::variant<coord::Op, Refusal>>
begin_replacement(const AuthorityTree& tree, MakeAuthority replace, std::string revoked);
// Replaces the authority without revoking a server.
coord::Task<std::variant<std::monostate, Refusal>> replace_in_tree(const AuthorityTree& tree,
                                                                   MakeAuthority replace);
coord::Task<AuthorityChange> find_replacement(const AuthorityTree& tree);
// Ends the change once all hosts have the new authority, or when its time is up.
coord::Task<void> end_replacement(const AuthorityTree& tree);

}  // namespace agent::authority
