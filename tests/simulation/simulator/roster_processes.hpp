#pragma once
// Runs `roster` on simulated hosts: the agent, or any command.

#include "tests/simulation/simulator/hosts.hpp"
#include "tests/simulation/simulator/reports.hpp"

#include <map>
#include <string>
#include <vector>

namespace simulation {

// Reports "exit", with the code and both outputs. An agent that wants to start again has the code 75.
void start_roster(Id id,
                  Host& host,
                  std::vector<std::string> arguments,
                  std::map<std::string, std::string> variables);
void send_signal(Id id, int signal);

}  // namespace simulation
