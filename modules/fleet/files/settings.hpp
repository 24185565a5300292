#pragma once
// [[files]] of roster.toml: a set of files that this host takes.
//
// Thread:  any; values and pure functions.
// Holds:   no real path is within another one, or is the file of a sink.
// Fails:   ConfigErrors, through the reader.

#include "agent/base/config/module_sections.hpp"

#include <chrono>
#include <map>
#include <string>
#include <vector>

namespace agent::files {

struct FilesConfig {
    std::string set;
    std::vector<std::string> services = {};  // of this host: they wait for the decided version
    // By name in the set. A name that ends with a slash is a folder.
    std::map<std::string, std::string> into = {};
    std::vector<std::string> check = {};  // "{dir}" stands for the folder of the staged version
    std::vector<std::string> reload = {};
    std::chrono::milliseconds timeout{30'000};  // of each command
    bool as_root = false;  // the root helper writes the files and runs the commands

    bool operator==(const FilesConfig&) const = default;
};
using TakenSets = std::vector<FilesConfig>;

void read_settings(config::TableReader& top, config::Config& config);

}  // namespace agent::files
