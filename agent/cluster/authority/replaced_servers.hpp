#pragma once
// Takes replaced servers off the list, and leads an operator's replacement step by step.
//
// Fed by:  the plans of the core's leader; `roster servers replace`; Admissions.
// Thread:  agent, on a server of the core.
// Holds:   this replaces no authority and ends no token. The last replaced servers stay below
//          `replaced`, so that they can be told what has happened, and can still be revoked.
// Fails:   a sentence for the user. The next call continues.

#include "agent/cluster/authority/authority_tree.hpp"
#include "agent/cluster/authority/cluster_door.hpp"
#include "coord/base/async.hpp"
#include "coord/base/membership.hpp"

#include <functional>
#include <string>
#include <vector>

namespace agent::authority {

struct ServerOrders {
    std::function<coord::Task<coord::MembershipAnswer>(coord::MembershipOrder)> order;
    // Removes the instances of a host from all answers.
    std::function<coord::Task<void>(std::string node)> retire;
    std::function<void(std::string node, std::string why)> note = {};  // in the journal
};

// Returns the newest server with this name, address or id; null if there is none.
const AdmittedHost* find_server(const std::vector<AdmittedHost>& all, const std::string& text);

// Returns the operations that move this server from the list to `replaced`.
coord::Task<std::vector<coord::Op>> delist_server(const AuthorityTree& tree, AdmittedHost server);

// Delists the servers that the leader has removed, and lets the cluster forget their hosts.
coord::Task<void> clear_away_servers(const AuthorityTree& tree, const ServerOrders& core);

// `old` and `successor` are names, addresses or ids in the core. They may be the same name.
coord::Task<ServerSwap> swap_server(const AuthorityTree& tree,
                                    const ServerOrders& core,
                                    std::string old,
                                    std::string successor);

}  // namespace agent::authority
