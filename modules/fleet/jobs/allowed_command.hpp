#pragma once
// Decides whether this host allows a command with these parameters, and which program that is.
//
// Fed by:  the launchers, with a request from the network and the host's own configuration.
// Thread:  any; pure functions.
// Holds:   a parameter matches its pattern as a whole, is valid UTF-8 without control characters,
//          and stays inside its argument. Nothing reads it a second time, not even for "{name}".
// Fails:   an error message that says what the host refuses.

#include "coord/base/fallible.hpp"
#include "modules/fleet/jobs/launcher.hpp"
#include "modules/fleet/jobs/settings.hpp"

#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace agent::jobs {

inline constexpr const char* command_kind = "command";

// Returns the command with the parameters in its `run`.
Parsed<CommandConfig> allow_command(const std::vector<CommandConfig>& commands,
                                    const RunRequest& request);

// Fails if no host would take these parameters.
coord::Fallible check_params(const Params& params);

// `api`: an address of the agent's HTTP API; empty: the default.
std::vector<std::pair<std::string, std::string>> environment_of(const RunRequest& request,
                                                                const std::string& api);

}  // namespace agent::jobs
