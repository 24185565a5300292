#pragma once
// Undoes `roster resolver setup`, for the resolver, for containers and for virtual addresses.
//
// Fed by:  resolver_command.
// Thread:  main's.
// Holds:   keeps later changes by others in the restored files. It restores them before it takes
//          anything away, so a failure leaves the agent with its settings.
// Fails:   prints what to do, and returns the exit code.

#include "agent/cli/resolver/setup_steps.hpp"

namespace agent::cli {

int remove_resolver_setup(const Console& console, const ResolverOptions& options);

}  // namespace agent::cli
