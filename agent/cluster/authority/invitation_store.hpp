#pragma once
// Creates, lists and removes the invitations of the cluster.
//
// Fed by:  `roster invite`.
// Read by: Admissions.
// Thread:  agent, on a server of the core.
// Holds:   the name of an invitation's znode is the hash of its secret, which only the token has.

#include "agent/cluster/authority/authority_tree.hpp"
#include "agent/cluster/authority/invitation.hpp"
#include "agent/cluster/authority/join_token.hpp"
#include "coord/base/async.hpp"

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <variant>
#include <vector>

namespace agent::authority {

coord::Task<std::variant<JoinToken, Refusal>> create_invitation(const AuthorityTree& tree,
                                                                InvitationTerms terms);
// Returns those that have not expired, the first to expire first.
coord::Task<std::variant<std::vector<Invitation>, Refusal>>
read_invitations(const AuthorityTree& tree);
// Hosts that have used it stay.
coord::Task<std::variant<std::monostate, Refusal>> remove_invitation(const AuthorityTree& tree,
                                                                     std::string id);
// Removes invitations that end before this time. Returns how many end later.
coord::Task<std::optional<std::size_t>> forget_invitations(
    const AuthorityTree& tree, std::int64_t before_ms, std::chrono::days in_files_kept_for = {});
// Removes all of them, because their tokens name the former authority.
coord::Task<void> forget_tokens(const AuthorityTree& tree);

}  // namespace agent::authority
