#pragma once
// The virtual address of a service: its record in the tree, and the publication of all addresses.
//
// Fed by:  the master, which gives each service a number; AddressStore, which publishes.
// Read by: Redirector.
// Thread:  any; values and pure functions.
// Holds:   the tree has numbers, and each host adds them to the base of its own range. Services
//          whose names differ only in case share one address: see catalog/any_case.hpp.
// Fails:   decoding returns an error message for a malformed record.

#include "agent/base/net/ipv4_range.hpp"
#include "coord/base/parsed.hpp"

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace agent::connections {

inline constexpr std::string_view virtual_root = "/roster/virtual";
inline constexpr std::size_t addresses_max = 200'000;  // as many as services
// How long resolvers may cache an address. It goes to no other service sooner after its own has gone.
inline constexpr std::chrono::seconds address_ttl{60};

// Whether a service of this name gets an address: it must be one label that resolvers accept.
bool is_addressable(std::string_view folded_name);

// "primary.db" has the tag "primary" and the service "db". "db" has no tag.
struct VirtualName {
    std::string tag;
    std::string service;
};
VirtualName split_name(std::string_view name);

// The content of /roster/virtual/<service in lower case>.
struct AddressRecord {
    std::uint32_t number = 0;    // from 1
    std::int64_t unused_ms = 0;  // since when the service is gone; 0: it is not

    bool operator==(const AddressRecord&) const = default;
};

// The content of /roster/virtual itself. Each write of a record also writes it, in the version read.
struct AddressCounter {
    std::int64_t fence = 0;     // the number of the master that wrote it
    std::uint32_t last = 0;     // the search for a free number begins after it
    std::int64_t restores = 0;  // how often the tree had been restored from a backup

    bool operator==(const AddressCounter&) const = default;
};

std::string address_path(std::string_view service);
std::string encode(const AddressRecord& record);
std::string encode(const AddressCounter& counter);
coord::Parsed<AddressRecord> decode_address(std::string_view json);
coord::Parsed<AddressCounter> decode_counter(std::string_view json);

struct AddressChange {
    std::string service;                   // in lower case, perhaps with a tag: see VirtualName
    std::optional<net::Ipv4> before = {};  // none: it is new
    std::optional<net::Ipv4> after = {};   // none: it has no address any more

    bool operator==(const AddressChange&) const = default;
};

// The publication: what has changed since the last one. Only a host with `virtual = true` has it.
// The first has all addresses, perhaps none. After a restart it comes from a file, without a core.
// A service keeps its address when it has no instance, or is gone. No two services have the same,
// but one publication may move an address to another service: remove all `before` first.
struct VirtualAddresses {
    net::Ipv4Range range;                // never changes while the agent runs
    std::vector<AddressChange> changes;  // by service
};

}  // namespace agent::connections
