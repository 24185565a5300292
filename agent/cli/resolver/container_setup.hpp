#pragma once
// Makes the containers of this host ask the agent.
//
// Fed by:  resolver_setup.
// Thread:  main's.
// Holds:   changes files only after the agent has answered at the containers' address. Changes one key of
//          Docker's file, and keeps a copy. Does not restart Docker.
// Fails:   prints what to do, and returns the exit code.

#include "agent/cli/resolver/container_dns.hpp"
#include "agent/cli/resolver/setup_steps.hpp"

namespace agent::cli {

int set_up_containers(ResolverSetup& setup, ContainerEngine engine);

}  // namespace agent::cli
