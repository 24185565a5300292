#pragma once
// Reads [[command]] of roster.toml.
//
// Fed by:  file.cpp.
// Thread:  any; pure functions.
// Fails:   see TableReader. A parameter that `run` does not use is an error, too.

#include "agent/base/config/settings/commands.hpp"

#include <string_view>
#include <vector>

namespace agent::config {

class TableReader;
void read_commands(TableReader& in, std::vector<CommandConfig>& commands);

// Returns a sentence about a {name} in `run` that is no parameter; empty if there is none. The
// agent still starts with such a command.
std::string find_undeclared_param(const CommandConfig& command);

// Returns the pattern that matches only a whole text. `pattern` must be valid by itself.
std::string as_a_whole(const std::string& pattern);

}  // namespace agent::config
