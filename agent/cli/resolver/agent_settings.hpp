#pragma once
// Gives the agent the settings that a setup needs, in a file of its own in roster.d.
//
// Fed by:  resolver_setup and container_setup, with what their plans lack; virtual_setup.
// Thread:  main's, which waits for the agent's restart.
// Holds:   the file keeps what earlier setups have written. The user's files are never changed.
// Fails:   with a sentence that says what to do. The caller then undoes the setup.

#include "agent/cli/resolver/setup_steps.hpp"
#include "coord/base/fallible.hpp"

#include <functional>
#include <string>
#include <string_view>

namespace agent::cli {

// The file's text: `settings`, together with those in its present text. Only the servers
// replace their list.
std::string format_settings(const AgentSettings& settings, std::string_view present);

void print_settings(const ResolverSetup& setup, const AgentSettings& settings);

// Returns what a configuration lacks.
using FindLacking = std::function<AgentSettings(const config::Config&)>;

// Writes what the agent lacks, restarts it, and waits until it answers again.
coord::Fallible configure_agent(ResolverSetup& setup, const FindLacking& find_lacking);

// Fails if the agent has no configuration file, or does not answer.
coord::Fallible check_agent(const ResolverOptions& options);

}  // namespace agent::cli
