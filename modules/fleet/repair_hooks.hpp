#pragma once
// Connects repair with the parts of the agent that know this host, and with those that act.
//
// Thread:  agent.
// Holds:   it decides nothing: see repair/.

#include "agent/extension/agent.hpp"
#include "modules/fleet/jobs/launcher.hpp"
#include "modules/fleet/repair/repairer.hpp"

namespace agent::fleet {

// Both must outlive the result.
repair::RepairHooks make_repair_hooks(const extension::Agent& agent, jobs::Launcher& launcher);

}  // namespace agent::fleet
