#pragma once
// Writes roster.toml from the keys of a Consul agent.
//
// Fed by:  consul_config.
// Thread:  any; a pure function.
// Holds:   where the defaults differ, the file has Consul's. Nobody gets a right that Consul refused.
// Fails:   a value that our reader refuses is left out, as a loss.

#include "agent/cli/import/address_template.hpp"
#include "agent/cli/import/consul_keys.hpp"
#include "agent/cli/import/conversion.hpp"

#include <string>

namespace agent::cli {

// `source` is the file or folder, for remarks on keys that are not given.
void convert_consul_settings(ConsulKeys& keys,
                             const HostAddresses& host,
                             const std::string& source,
                             Conversion& out);

}  // namespace agent::cli
