#pragma once
// The named ports of an instance: its tagged addresses with a port, and then its `ports`.
//
// Read by: dns, for SRV; connections, for virtual addresses; the count of an instance's clients.
// Thread:  any; a pure function.
// Holds:   no port is 0. A URL stands for its host. Other text that is no address names no port.
//          Names and numbers may occur twice.

#include "agent/base/net/interfaces.hpp"
#include "agent/discovery/catalog/instance_view.hpp"

#include <cstdint>
#include <string>
#include <vector>

namespace agent::catalog {

struct OfferedPort {
    std::string name;
    std::uint16_t port = 0;
    std::string address = {};  // empty: it is at the instance's addresses

    // Consul's mesh gives all instances of a service such an address, at which none of them listens.
    [[nodiscard]] bool is_of_mesh() const {
        return !address.empty() && (name == "virtual" || name == "consul-virtual");
    }
    // For the clients on other hosts, a loopback address would be their own host.
    [[nodiscard]] LanAddresses addresses(const InstanceView& instance) const {
        const bool is_own =
            address.empty() || (net::is_loopback_host(address) &&
                                !net::is_loopback_host(std::string(instance.address())));
        return is_own ? lan_addresses(instance) : LanAddresses{address};
    }
};

std::vector<OfferedPort> named_ports(const InstanceView& instance);

}  // namespace agent::catalog
