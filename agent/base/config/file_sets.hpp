#pragma once
// Reads [[files]] of roster.toml.
//
// Fed by:  file.cpp.
// Thread:  any; a pure function.
// Holds:   no real path is within another one, or is the file of a sink.
// Fails:   see TableReader.

#include "agent/base/config/table_reader.hpp"

namespace agent::config {

// Call it after the sinks are read.
void read_file_sets(TableReader& in, Config& config);

}  // namespace agent::config
