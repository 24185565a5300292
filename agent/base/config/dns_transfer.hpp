#pragma once
// Reads [[dns.transfer]] and the limits of zone transfers.
//
// Fed by:  dns.cpp.
// Thread:  any.
// Fails:   ConfigErrors, through the reader.

#include "agent/base/config/table_reader.hpp"

namespace agent::config {

void read_dns_transfers(TableReader& in, DnsConfig& dns);

}  // namespace agent::config
