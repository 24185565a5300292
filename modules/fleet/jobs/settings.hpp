#pragma once
// [[command]] of roster.toml: a program that jobs may start on this host.
//
// Thread:  any; values and pure functions.
// Holds:   `run` uses every parameter.
// Fails:   ConfigErrors, through the reader.

#include "agent/base/config/module_sections.hpp"

#include <chrono>
#include <cstdint>
#include <map>
#include <string>
#include <vector>

namespace agent::jobs {

struct CommandConfig {
    std::string name;
    std::vector<std::string> run = {};  // the program first; "{NAME}" stands for a parameter
    std::map<std::string, std::string> params = {};  // the pattern that each must match as a whole
    std::string user = {};                           // default: the agent's
    std::chrono::milliseconds timeout{300'000};
    // How long the host's services may take to serve again afterwards, including a reboot.
    std::chrono::milliseconds recovery{600'000};
    bool reboots = false;          // it is done only when the host has booted again
    std::uint64_t memory_max = 0;  // bytes; 0: no limit
    std::uint64_t tasks_max = 0;   // 0: systemd's default
    unsigned cpu_percent_max = 0;  // of one processor; 0: no limit

    bool operator==(const CommandConfig&) const = default;
};
using AllowedCommands = std::vector<CommandConfig>;

void read_settings(config::TableReader& top, config::Config& config);

// Returns a warning about a {name} in `run` that is no parameter; empty if there is none. The
// program gets such braces as they are.
std::string find_undeclared_param(const CommandConfig& command);

// Returns the pattern that matches only a whole text. `pattern` must be valid by itself.
std::string as_a_whole(const std::string& pattern);

}  // namespace agent::jobs
