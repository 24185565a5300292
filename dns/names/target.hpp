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

// Never returns the name of a node.
std::optional<Target> find_target(const Grammar& grammar, std::string_view address);
std::optional<Target> find_target(const Grammar& grammar,
                                  const agent::catalog::InstanceView& instance,
                                  std::string_view address);

// Whether an address of the instance is a name in our domain.
bool has_name_in_domain(const Grammar& grammar, const agent::catalog::InstanceView& instance);
// In another site, such a name means something of that site. Returns the instance with its node's
// address if the name is that of its own node or service, and otherwise nothing.
std::optional<agent::catalog::InstanceView>
without_name_in_domain(const Grammar& grammar, const agent::catalog::InstanceView& instance);

// Returns <instance>.<type>, the target of PTR records in DNS-SD; nothing if DNS cannot represent it.
std::optional<Labels> browse_name(const Grammar& grammar,
                                  const agent::catalog::InstanceView& instance,
                                  const Labels& type);

}  // namespace dns
