#pragma once
// Builds the parts of this module, and connects them with each other and with the core.
//
// Thread:  agent.

#include "agent/extension/agent.hpp"

namespace agent::fleet {

void build_parts(const extension::Agent& agent);

}  // namespace agent::fleet
