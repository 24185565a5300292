#pragma once
// Makes the advice of an overview fit the host where it is printed.
//
// Fed by:  http/roster/overview, with the overview and the place of its reader.
// Thread:  any; a pure function.
// Holds:   afterwards, every Line::next is a command that runs there as it is.

#include "agent/status/overview/overview.hpp"

#include <string>

namespace agent::overview {

// The host where the reader types commands.
struct Terminal {
    std::string host = {};    // empty: unknown
    bool has_server = false;  // of the core
    bool asks_hosts = false;  // the cluster has an authority: see questions.hpp
    bool lists_hosts = true;  // its agent has all hosts, or gets them from a server
};

// Replaces each command that cannot run there by one that runs everywhere. Line::elsewhere then
// says where to go for the first one.
void fit_advice(const Terminal& terminal, Overview& overview);

}  // namespace agent::overview
