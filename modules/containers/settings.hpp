#pragma once
// [containers] of roster.toml.
//
// Thread:  any; a value.
// Holds:   a change needs a restart of the agent.
// Fails:   ConfigErrors, through the reader.

#include "agent/base/config/module_sections.hpp"

#include <string>

namespace agent::containers {

struct Settings {
    std::string socket = {};         // empty: no engine is followed
    bool uses_own_address = false;   // address = "container"
    bool registers_compose = false;  // the key `compose`
};

void read_settings(config::TableReader& top, config::Config& config);

}  // namespace agent::containers
