#pragma once
// Shared by all commands: the chosen command, and options that several commands have.
//
// To add `roster NAME`, define add_NAME_command() in NAME_command.cpp, and add a row to the table in
// command_line.cpp, or to the attach() of its module.
//
// Fed by:  the commands.
// Read by: command_line, which runs the chosen command.
// Thread:  main's.

#include "agent/base/config/agent_arguments.hpp"
#include "agent/cli/console.hpp"
#include "agent/cli/extensions.hpp"

#include <functional>
#include <optional>
#include <string>
#include <vector>

namespace CLI {
class App;
}

namespace agent::cli {

// The result of parsing the arguments.
struct Choice {
    const Console& console;
    std::function<int()> command;                 // the exit code
    std::optional<config::AgentArguments> agent;  // instead of a command
    config::FindFaults find_faults = {};          // may be empty
    Extensions extensions = {};
    std::vector<std::string> words = {};  // as they were given
};

// `roster servers add`, `promote`, `demote`, `remove`.
void add_server_changes(CLI::App& servers, Choice& choice);
void add_server_replacement(CLI::App& servers, Choice& choice);

// Adds --http-addr, for every command that talks to the agent.
void add_http_addr(CLI::App& command, std::string& address);

// Adds an option that takes a duration such as `example`. The text has been checked when a command
// runs; it is empty if the option was not given.
void add_duration(CLI::App& command,
                  const std::string& flag,
                  std::string& to,
                  const std::string& description,
                  const std::string& example);

}  // namespace agent::cli
