#pragma once
// Makes this host's resolver ask the agent.
//
// Fed by:  resolver_command.
// Thread:  main's.
// Holds:   the host never loses its name lookups. The agent gets its settings first, and must answer
//          on its address, also for other domains. Then resolv.conf points to it. If programs do not
//          find its names, or miss one that they found before, all changes are undone. Ctrl-C waits
//          for the end of this.
// Fails:   prints what to do, and returns the exit code.

#include "agent/cli/resolver/setup_steps.hpp"

namespace agent::cli {

int set_up_resolver(const Console& console, const ResolverOptions& given);

}  // namespace agent::cli
