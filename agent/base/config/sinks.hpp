#pragma once
// Reads [[sink]] of roster.toml.
//
// Fed by:  file.cpp.
// Thread:  any; a pure function.
// Fails:   see TableReader. A key that only another kind of sink has is an error, too.

#include "agent/base/config/table_reader.hpp"

#include <vector>

namespace agent::config {

void read_sinks(TableReader& in, std::vector<SinkConfig>& sinks);

// A list is a program with its arguments. A string is a command for the shell.
void take_command(TableReader& in, std::string_view key, std::vector<std::string>& out);
// Returns a warning if the command has braces, but not `mark`; empty if there is none.
std::string find_other_braces(const std::string& what,
                              const std::vector<std::string>& command,
                              const std::string& mark);

}  // namespace agent::config
