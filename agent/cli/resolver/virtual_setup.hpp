#pragma once
// Turns virtual addresses and the closing of dead connections on for this host, and off again.
//
// Fed by:  resolver_setup, after its own work; resolver_removal; resolver_command.
// Thread:  main's.
// Holds:   writes only files of its own. If the proof fails, the files, the root helper, the agent
//          and the kernel are as before. Ctrl-C waits for the end of this.
// Fails:   prints what to do, and returns the exit code.

#include "agent/cli/resolver/resolver_findings.hpp"
#include "agent/cli/resolver/setup_steps.hpp"
#include "agent/discovery/connections/host_state.hpp"

namespace agent::cli {

int set_up_virtual(const Console& console, const ResolverOptions& options);

// The line of `roster resolver status`. `hook` has no value if the caller may not look.
Finding judge_virtual(const config::ConnectionsConfig& config,
                      const Parsed<connections::HookState>& hook);

}  // namespace agent::cli
