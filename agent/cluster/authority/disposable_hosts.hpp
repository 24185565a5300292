#pragma once
// Takes sidecars and disposable hosts off the list when they are gone.
//
// Fed by:  Admissions, for a new host with the same name; a timer.
// Thread:  agent, on a server of the core.
// Holds:   a host with a session keeps its name. Any token can take the name of a sidecar, but only
//          the same token or a successor can take that of a disposable host.

#include "agent/cluster/authority/authority_tree.hpp"
#include "coord/base/async.hpp"

#include <string>
#include <vector>

namespace agent::authority {

// Frees the name for this new host, if it may take it. Returns false if it may once the session of
// the name's present host has ended.
coord::Task<bool> free_name(const AuthorityTree& tree, AdmittedHost successor);
// Returns the operations that end the drains of a former host with this name.
coord::Task<std::vector<coord::Op>> end_drains(const AuthorityTree& tree, std::string node);
// Takes those off the list that the master has forgotten.
coord::Task<void> delist_forgotten(const AuthorityTree& tree);

}  // namespace agent::authority
