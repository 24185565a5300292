#pragma once
// The tables of roster.toml that belong to modules.
//
// Fed by:  modules/list.cpp, when the program is linked.
// Read by: everything that reads a configuration, so that all commands accept the same files.
// Thread:  any; it is constant.

#include "agent/base/config/config_fwd.hpp"
#include "coord/base/fallible.hpp"

#include <map>
#include <string>
#include <string_view>
#include <vector>

namespace agent::config {

class TableReader;

struct ModuleSection {
    std::string_view key;
    // Takes `key` from the top table. The core's tables have been read, except its services and checks.
    void (*read)(TableReader& top, Config& config);
    bool is_reloaded = false;  // Otherwise a change needs a restart.
};

struct ModuleSections {
    std::vector<ModuleSection> present;
    std::map<std::string_view, std::string_view> missing;  // the module that is left out, by key
};

// Has nothing in a program that is linked without the list of modules, such as a benchmark.
const ModuleSections& module_sections();

// "SUBJECT needs the module fleet, which this program was built without"
std::string name_missing_module(std::string_view subject, std::string_view module);
// Fails if this key belongs to a module that is left out.
coord::Fallible check_module_of(std::string_view key);

void read_module_sections(TableReader& top, Config& config);

}  // namespace agent::config
