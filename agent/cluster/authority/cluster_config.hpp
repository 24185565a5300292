#pragma once
// Configures the core, or its client, of a host that belongs to a cluster with an authority.
//
// Fed by:  HostMembership, at the start.
// Read by: agent/main, through the configuration.
// Thread:  main's, before anything else runs.
// Fails:   std::runtime_error if a server has lost the address that the others know.

#include "agent/base/config/config_fwd.hpp"
#include "agent/base/config/settings/cluster.hpp"
#include "agent/base/host/network.hpp"
#include "agent/cluster/authority/credentials.hpp"
#include "agent/cluster/authority/server_choice.hpp"

#include <filesystem>
#include <string>
#include <vector>

namespace agent::authority {

// Returns the servers in the format of the core's client: "10.0.0.1:2281,10.0.0.2:2281".
std::string connect_string(const std::vector<std::string>& servers);
// Returns this host's entry in cluster.servers; empty if none has its name or address.
std::string own_entry(const host::Network& network,
                      const config::ClusterConfig& cluster,
                      const std::string& node);
// Returns the servers with their roles, as if all were well.
Fleet fleet_of(const Credentials& credentials);
// Returns the credentials after a change of the host's address.
Credentials moved(Credentials host, const std::string& address);

// Completes a move to another cluster, even after a crash: moves the agent's data of the former one
// aside, or removes it.
void settle_core(const std::filesystem::path& data_dir, Credentials& credentials);
// Sets a server's ports and certificates, or an agent's list of servers. If the host has a new
// address, the credentials get it, too.
void complete_config(const host::Network& network,
                     config::Config& config,
                     Credentials& credentials);

}  // namespace agent::authority
