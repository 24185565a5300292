#pragma once
// Reads [containers], [kubernetes] and [consul] of roster.toml.
//
// Fed by:  file.cpp.
// Thread:  any.
// Fails:   ConfigErrors, through the reader.

#include "agent/base/config/settings/sources.hpp"
#include "agent/base/config/table_reader.hpp"

namespace agent::config {

void read_containers(TableReader& in, ContainersConfig& containers);
void read_kubernetes(TableReader& in, KubernetesConfig& kubernetes);
void read_consul(TableReader& in, ConsulConfig& consul);

}  // namespace agent::config
