#pragma once
// Parses the command line of `roster`, and runs every command except `agent`.
//
// Fed by:  main, with argc and argv.
// Read by: main, which runs the agent with AgentArguments.
// Thread:  main's.
// Fails:   a usage error prints one line and returns exit_usage.

#include "agent/base/config/agent_arguments.hpp"
#include "agent/cli/console.hpp"
#include "agent/cli/extensions.hpp"

#include <string>
#include <variant>
#include <vector>

namespace agent::cli {

// Returns the arguments of `roster agent`, or runs another command and returns its exit code.
std::variant<config::AgentArguments, int> run_command_line(int argc,
                                                           char** argv,
                                                           config::FindFaults find_faults = {},
                                                           const Extensions& extensions = {});

// `arguments` do not include the program's name.
std::variant<config::AgentArguments, int>
run_command_line(const std::vector<std::string>& arguments,
                 const Console& streams,
                 config::FindFaults find_faults = {},
                 const Extensions& extensions = {});

}  // namespace agent::cli
