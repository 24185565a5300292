#pragma once
// Compares two states of the configuration files by their keys.
//
// Fed by:  ConfigFiles, with texts that parse_config() accepts.
// Read by: the agent, which reports the changes that a reload did not apply.
// Thread:  any; a pure function.

#include "agent/base/config/texts.hpp"

#include <string>
#include <vector>

namespace agent::config {

// Returns the keys whose values differ, such as "dns.listen", in alphabetical order. An array of
// tables is one key. A key that is set to its default counts as changed.
std::vector<std::string> changed_keys(const std::vector<ConfigText>& before,
                                      const std::vector<ConfigText>& after);

}  // namespace agent::config
