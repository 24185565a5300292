#pragma once
// `roster import consul URL`: copies what a running Consul cluster stores into Roster.
//
// Fed by:  import_command.
// Thread:  main's.
// Holds:   it changes nothing in Consul, and keeps no state: each run compares both sides anew.
// Fails:   a step that fails is reported, and the others go on unless a side cannot be reached.

#include "agent/cli/api_client.hpp"
#include "agent/cli/console.hpp"
#include "agent/cli/keys/import_report.hpp"
#include "modules/consul_move/commands/consul_client.hpp"

#include <optional>
#include <string>

namespace agent::cli::consul_move {

// Fails unless the token is known to see everything. Before 1.11, Consul does not say what it hides.
std::optional<ApiFailure> check_token_sees_all(ConsulClient& consul);

// Returns the exit code.
int import_cluster(const Console& console,
                   const ConsulOptions& from,
                   const std::string& http_addr,
                   ImportMode mode);

}  // namespace agent::cli::consul_move
