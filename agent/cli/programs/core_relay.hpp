#pragma once
// Reaches the core through the agent, for a user who cannot read the host's key.
//
// Fed by:  ask_for_core(); /v1/roster/core/relay.
// Thread:  main's.
// Fails:   ApiFailure with exit_no_core.

#include "agent/cli/api_client.hpp"
#include "coord/client/client_options.hpp"

#include <optional>

namespace agent::cli {

// Changes `core`, so that its connections lead through the agent.
std::optional<ApiFailure> use_relay(const ApiClient& api, coord::ClientOptions& core);

}  // namespace agent::cli
