#pragma once
// Finds out what a host would lose if it joined a cluster, and sets a core aside that has nothing.
//
// Fed by:  Joining, while the core runs; HostMembership, before it starts.
// Thread:  agent.
// Holds:   a host that joins by itself examines its core while no client can reach it. So a core
//          that is set aside has acknowledged nothing since.
// Fails:   keeps_core() throws what the core throws at its start.

#include "coord/base/async.hpp"
#include "coord/client/client.hpp"

#include <filesystem>
#include <string>
#include <vector>

namespace agent::authority {

inline constexpr const char* has_other_hosts = "this host has a cluster with other hosts ('roster "
                                               "invite' on one of its servers lets more join)";

// The other nodes in this host's cluster. The search ends at the first host.
struct OtherNodes {
    bool has_hosts = false;
    bool has_machines = false;  // without an agent
};
coord::Task<OtherNodes> find_other_nodes(coord::Client& client,
                                         std::filesystem::path data_dir,
                                         std::vector<std::string> names);

// Returns what this host would lose in another cluster; empty: only data that comes back by itself.
coord::Task<std::string> find_loss(coord::Client& client, std::filesystem::path data_dir);

// Moves the core to coord.replaced, unless that is a loss. Returns whether there is one left.
bool keeps_core(const std::filesystem::path& data_dir);

}  // namespace agent::authority
