#pragma once
// The virtual address of a service: its record in the tree, and the publication of all addresses.
//
// Fed by:  the master, which gives each service a number; AddressStore, which publishes.
// Read by: Redirector.
// Thread:  any; values and pure functions.
// Holds:   the tree has numbers, and each host adds them to the base of its own range. Services
//          whose names differ only in case share one address: see catalog/any_case.hpp.

#include "agent/base/net/ipv4_range.hpp"

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace agent::connections {

inline constexpr std::string_view virtual_root = "/roster/virtual";

// The content of /roster/virtual/<service in lower case>.
struct AddressRecord {
    std::uint32_t number = 0;    // from 1
    std::int64_t unused_ms = 0;  // since when the service is gone; 0: it is not

    bool operator==(const AddressRecord&) const = default;
};

struct AddressChange {
    std::string service;                   // in lower case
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
