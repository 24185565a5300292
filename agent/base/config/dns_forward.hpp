#pragma once
// Reads the section [dns.forward] of the configuration.
//
// Fed by:  dns.cpp.
// Thread:  any.
// Fails:   ConfigErrors, through the reader.

#include "agent/base/config/table_reader.hpp"

namespace agent::config {

void read_dns_forward(TableReader& in, DnsForwardConfig& forward);

}  // namespace agent::config
