#pragma once
// Converts the texts of a Consul agent's configuration into our files.
//
// Fed by:  consul_files, with the texts in the order in which Consul reads them.
// Thread:  any; a pure function.
// Holds:   each key is in the files, or has a remark. The remarks are ordered by file and line.
// Fails:   a ConfigError for each file that is not JSON or HCL, and for too many keys.

#include "agent/base/config/config_error.hpp"
#include "agent/base/config/texts.hpp"
#include "modules/consul_move/commands/address_template.hpp"
#include "modules/consul_move/commands/conversion.hpp"

#include <string>
#include <vector>

namespace agent::cli::consul_move {

// `source` is the file or folder of the texts.
config::Configured<Conversion> convert_consul_config(const std::vector<config::ConfigText>& texts,
                                                     const HostAddresses& host,
                                                     const std::string& source);

}  // namespace agent::cli::consul_move
