#pragma once
// Reads [[dns.key]], the secrets that sign messages, and [[dns.update]], what each key may change.
//
// Fed by:  dns.cpp.
// Thread:  any.
// Fails:   ConfigErrors, through the reader; none contains a secret.

#include "agent/base/config/table_reader.hpp"

#include <optional>
#include <string>
#include <string_view>

namespace agent::config {

void read_dns_keys(TableReader& in, DnsConfig& dns);
// Refers to keys that have been read already.
void read_dns_updates(TableReader& in, DnsConfig& dns);

// Decodes base64 (RFC 4648 §4) with padding. Returns an empty string for invalid input.
std::optional<Secret> parse_secret(std::string_view base64);

}  // namespace agent::config
