#pragma once
// Reads the section [dns] of the configuration.
//
// Fed by:  file.cpp.
// Thread:  any.
// Fails:   ConfigErrors, through the reader.

#include "agent/base/config/table_reader.hpp"

namespace agent::config {

void read_dns(TableReader& in, DnsConfig& dns);

}  // namespace agent::config
