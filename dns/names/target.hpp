#pragma once
// The name that an instance's records point to: its node, <hex address>.addr, or its hostname.
//
// Fed by:  NameRecords and bindings_of(), with an instance's address.
// Thread:  any; pure functions.
// Fails:   returns an empty optional if the text is neither an address nor a hostname.

#include "agent/discovery/catalog/catalog.hpp"
#include "dns/names/grammar.hpp"
#include "dns/wire/ip_address.hpp"

#include <optional>
#include <string>
#include <string_view>

namespace dns {

// Parses an address. An IPv4-mapped IPv6 address (RFC 4291 §2.5.5.2) becomes the IPv4 address, as
// in connect().
std::optional<IpAddress> parse_host_ip(std::string_view text);
bool is_mapped(const IpAddress& address);

std::optional<Labels> parse_hostname(std::string_view text);

struct Target {
    Labels name;                  // complete
    Labels owner;                 // the name relative to the domain; empty for a hostname
    std::optional<IpAddress> ip;  // empty for a hostname
    std::uint64_t hash =
        hash_octets(octets(name), 0x2545'F491'4F6C'DD1D);  // for finding duplicates
};

std::optional<Target> find_target(const Grammar& grammar,
                                  const agent::catalog::InstanceView& instance,
                                  std::string_view address);

// Returns <instance>.<type>, the target of PTR records in DNS-SD; nothing if DNS cannot represent it.
std::optional<Labels> browse_name(const Grammar& grammar,
                                  const agent::catalog::InstanceView& instance,
                                  const Labels& type);

}  // namespace dns
