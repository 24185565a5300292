#pragma once
// Keeps the names that release 0.4.0 took from variables together with their quotes.
//
// Fed by:  main, before the agent is built.
// Thread:  main's.
// Holds:   data that is stored under a literal name stays in use.

#include "agent/base/config/config_fwd.hpp"

#include <string>

namespace agent::main {

// Gives the node its literal name, if its certificate, session or catalog has that. Returns a warning
// about every literal name that is in use; empty if there is none.
std::string keep_literal_names(config::Config& config);

}  // namespace agent::main
