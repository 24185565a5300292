#pragma once
// Connects repair with the parts of the agent that know this host, and with those that act.
//
// Fed by:  Agent.
// Thread:  agent.
// Holds:   it decides nothing: see agent/repair.

#include "agent/journal/notes.hpp"
#include "agent/main/observation.hpp"
#include "agent/orders/launcher.hpp"
#include "agent/repair/repairer.hpp"

namespace agent::main {

// All of these must outlive the result, which uses them only once the agent runs.
repair::Clinic make_clinic(const Surroundings& around,
                           Observation& observation,
                           journal::Notes& notes,
                           orders::Launcher& launcher);

}  // namespace agent::main
