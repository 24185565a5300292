#pragma once
// What the core hands to a module's attach(), which adds all that the module has.
//
// Fed by:  modules/list.cpp, once in each process.
// Read by: main, which gives each room its share.
// Thread:  any; it is constant afterwards.
// Holds:   everything is used in the order in which it was added.

#include "agent/base/config/module_sections.hpp"
#include "agent/cli/extensions.hpp"
#include "http/extensions.hpp"

#include <vector>

namespace agent::extension {

struct Agent;

struct Program {
    config::ModuleSections sections;
    cli::Extensions command_line;
    http::Extensions api;
    // These build parts, once for each agent.
    std::vector<void (*)(const Agent&)> sources;  // of services: they start after those of the core
    std::vector<void (*)(const Agent&)>
        tools;  // they start after the gate, before the master's election
};

}  // namespace agent::extension
