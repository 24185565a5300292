#pragma once
// Translates the configuration into the options of each part.
//
// Read by: the functions that build an agent, which add the callbacks.
// Thread:  agent.

#include "agent/base/config/config.hpp"
#include "agent/base/host/clocks.hpp"
#include "agent/base/model/service.hpp"
#include "agent/cluster/authority/host_membership.hpp"
#include "agent/discovery/checks/check_runner.hpp"
#include "agent/discovery/nss/name_links.hpp"
#include "agent/discovery/registry/registrar.hpp"
#include "coord/client/client.hpp"
#include "coord/server/server.hpp"
#include "dns/server.hpp"
#include "http/server/options.hpp"

#include <chrono>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>

namespace agent::main {

std::function<std::int64_t()> wall_clock(const host::Clocks& clocks);  // milliseconds since 1970
// Logs by how much this host's clock differs from the cluster's.
void warn_of_clock(std::chrono::milliseconds ahead);

authority::HostMembership::Options membership_options(const host::Clocks& clocks, bool is_lasting);
NodeRecord node_record(const config::Config& config, const std::string& id);
// Returns an address of this agent's API that all who get its DNS answers can reach; or nothing.
std::string find_own_api(const config::Config& config);

coord::ServerOptions core_options(const config::Config& config);
// Returns nothing without [coord.backup].
std::optional<coord::BackupOptions> backup_options(const config::Config& config);
// For an existing ensemble. For the embedded core, add `connect` and `dial`.
coord::ClientOptions client_options(const config::Config& config);
registry::RegistrarOptions registrar_options(const config::Config& config,
                                             const host::Clocks& clocks,
                                             const NodeRecord& node,
                                             std::string moved_from);
checks::CheckRunnerOptions check_runner_options(const config::Config& config);
dns::ServerOptions dns_options(const config::Config& config, const host::Clocks& clocks);
nss::NameLinkOptions name_link_options(const config::Config& config);
std::shared_ptr<const rights::Permissions> permissions(const config::Config& config);
http::ServerOptions http_options(const config::Config& config, const NodeRecord& node);

// Returns each server of a connection string.
std::vector<std::string> split_servers(const std::string& connect);

}  // namespace agent::main
