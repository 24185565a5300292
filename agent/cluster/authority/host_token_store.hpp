#pragma once
// The records of host tokens in the tree: which were revoked, when they expire, and whether their
// secret is distrusted.
//
// Fed by:  Admissions; `roster invite revoke`; the revocation of a server.
// Thread:  agent, on a server of the core.
// Holds:   a revoked name and a distrusted secret are never forgotten.
// Fails:   a sentence for the user.

#include "agent/cluster/authority/authority_tree.hpp"
#include "agent/cluster/authority/host_token.hpp"
#include "agent/cluster/authority/invitation.hpp"
#include "coord/base/async.hpp"

#include <optional>
#include <string>
#include <variant>
#include <vector>

namespace agent::authority {

inline constexpr const char* secret_is_distrusted =
    "a revoked server knew the servers' secret, so it admits no new server and no host: write a "
    "new "
    "one to cluster.secret_file on all servers, and make the host tokens again";

// Returns nothing if the cluster does not answer. A secret that cannot be read is not distrusted.
coord::Task<std::optional<bool>> is_secret_distrusted(const AuthorityTree& tree);
// Returns false if it has failed.
coord::Task<bool> distrust_secret(const AuthorityTree& tree);

// Returns why a genuine token with these terms admits no host; empty if it admits hosts.
coord::Task<std::string> refuse_host_token(const AuthorityTree& tree, TokenTerms terms);
// Records when the token that is in use under this name expires.
coord::Task<void> note_host_token(const AuthorityTree& tree, TokenTerms terms);
// Returns those of cluster.tokens that are neither revoked nor suspended, each with its name as its id.
coord::Task<std::vector<Invitation>> list_host_tokens(const AuthorityTree& tree);
coord::Task<std::variant<std::monostate, Refusal>> revoke_host_token(const AuthorityTree& tree,
                                                                     std::string name);

}  // namespace agent::authority
