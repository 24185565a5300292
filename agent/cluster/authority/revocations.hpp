#pragma once
// Takes a host off the list, and keeps it from coming back without a new invitation.
//
// Fed by:  `roster members revoke`.
// Read by: Admissions.
// Thread:  agent, on a server of the core.
// Holds:   at their limit, only revocations that keep no host out are forgotten.

#include "agent/cluster/authority/authority_tree.hpp"
#include "agent/cluster/authority/replacement.hpp"
#include "coord/base/async.hpp"
#include "coord/base/membership.hpp"

#include <cstddef>
#include <string>
#include <variant>
#include <vector>

namespace agent::authority {

inline constexpr std::size_t revocations_max = 10'000;  // znodes below `revoked`

// Returns the znode that says that a host with this name was revoked.
std::string revocation_of(const std::string& node);
// Returns the znodes that keep out a host that joins by itself. The shared secret admits by an
// address.
std::vector<std::string> revocations_of(const CertifiedHost& host);

// The core then disconnects the host. A revoked server has known the authority's key. So the cluster
// gets a new authority from `replace`, and distrusts the servers' secret. That also works for a server
// that has been replaced. A server is refused while `core` lists its id as a member.
// A host that is revoked already counts as an agent, so the caller can finish an interrupted command.
coord::Task<std::variant<HostRole, Refusal>> revoke_host(const AuthorityTree& tree,
                                                         std::string node,
                                                         coord::MembershipAnswer core,
                                                         MakeAuthority replace);

// Whether the host with this name and key was revoked. False if its name has been admitted again,
// or if release 0.4.0 has revoked it.
coord::Task<bool> was_revoked(const AuthorityTree& tree, std::string node, std::string key);

}  // namespace agent::authority
