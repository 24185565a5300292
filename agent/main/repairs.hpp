#pragma once
// Connects repair with the parts of the agent that know this host, and with those that act.
//
// Fed by:  Agent.
// Thread:  agent.
// Holds:   it decides nothing: see agent/fleet/repair.

#include "agent/fleet/jobs/launcher.hpp"
#include "agent/fleet/repair/repairer.hpp"
#include "agent/main/observation.hpp"
#include "agent/status/journal/notes.hpp"

namespace agent::main {

// All of these must outlive the result, which uses them only once the agent runs.
repair::RepairHooks make_repair_hooks(const Surroundings& around,
                                      Observation& observation,
                                      journal::Notes& notes,
                                      jobs::Launcher& launcher);

}  // namespace agent::main
