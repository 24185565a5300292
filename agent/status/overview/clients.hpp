#pragma once
// Which units of this host are connected to some instances, and from where the instances on this host
// have connections.
//
// Fed by:  the kernel's list of connections, and its control groups.
// Read by: `roster services NAME --clients`, `roster drain` and the page, through Questions.
// Thread:  any. find_clients() takes some milliseconds for 10,000 connections.
// Holds:   the result is never stored. The agent's own checks are no clients. Containers with a
//          network of their own are not seen.
// Fails:   Clients::why says why the connections cannot be listed.

#include "agent/base/host/network.hpp"
#include "agent/base/host/sockets.hpp"
#include "agent/base/model/fields.hpp"
#include "agent/discovery/catalog/views.hpp"

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <vector>

namespace agent::overview {

// Where clients reach an instance.
struct InstanceAddress {
    std::string address = {};
    std::uint16_t port = 0;
    std::string host = {};  // set for a loopback address: it leads to the instance only there

    // NOLINTNEXTLINE(modernize-use-nullptr): the check sees the compiler's own comparison with 0
    auto operator<=>(const InstanceAddress&) const = default;
};

struct ClientUnit {
    std::string unit = {};  // "shop.service", "session-3.scope"; empty: its programs are in none
    std::string user = {};  // empty for the sum of the units that exceed `client_units_max`
    std::uint32_t connections = 0;

    bool operator==(const ClientUnit&) const = default;
};

// Connections that instances have accepted from another host, or from a container.
struct ClientAddress {
    std::string address = {};  // empty for the sum of the addresses that exceed `client_units_max`
    std::uint32_t connections = 0;

    bool operator==(const ClientAddress&) const = default;
};

struct Clients {
    std::vector<ClientUnit> units = {};  // the one with most connections first
    std::string why = {};
    std::vector<ClientAddress> callers = {};  // in the same order
    // All instances are on this host, and none can be in a container: the two lists have all clients.
    bool is_complete = false;

    bool operator==(const Clients&) const = default;
};

constexpr auto fields_of(const InstanceAddress*) {
    return std::tuple{
        Field{&InstanceAddress::address, {.znode = "address"}},
        Field{&InstanceAddress::port, {.znode = "port"}},
        Field{&InstanceAddress::host, {.znode = "host"}},
    };
}
constexpr auto fields_of(const ClientUnit*) {
    return std::tuple{
        Field{&ClientUnit::unit, {.consul = "Unit", .znode = "unit"}},
        Field{&ClientUnit::user, {.consul = "User", .znode = "user"}},
        Field{&ClientUnit::connections, {.consul = "Connections", .znode = "connections"}},
    };
}
constexpr auto fields_of(const ClientAddress*) {
    return std::tuple{
        Field{&ClientAddress::address, {.znode = "address"}},
        Field{&ClientAddress::connections, {.znode = "connections"}},
    };
}
constexpr auto fields_of(const Clients*) {
    return std::tuple{
        Field{&Clients::units, {.znode = "units"}},
        Field{&Clients::why, {.znode = "why"}},
        Field{&Clients::callers, {.znode = "callers"}},
        Field{&Clients::is_complete, {.znode = "complete"}},
    };
}

inline constexpr std::size_t client_units_max = 100;  // of one host

// Includes named ports. Leaves out instances without a port, and those that have a name for an address.
std::vector<InstanceAddress> addresses_of(const catalog::InstanceView& instance);
std::vector<InstanceAddress> addresses_of(const catalog::ServiceView& service);

// The innermost unit in the path of a control group: "shop.service".
std::string innermost_unit(std::string_view control_group);
// Counts the connections of each unit and user. `name` is called once for each group and user.
std::vector<ClientUnit> sum_clients(const std::vector<host::Opener>& connections,
                                    const std::function<ClientUnit(const host::Opener&)>& name);
// `node` is this host's name.
Clients find_clients(const host::Network& network,
                     const std::vector<InstanceAddress>& instances,
                     const std::string& node);

struct HostClient {
    std::string host = {};  // or an address
    ClientUnit unit = {};   // has only a number if no agent has named it

    bool operator==(const HostClient&) const = default;
};
// Joins the units that hosts have named with the connections that the instances have from each host.
// The client with most connections comes first.
std::vector<HostClient> join_clients(const std::map<std::string, std::vector<ClientUnit>>& units,
                                     std::map<std::string, std::uint32_t> callers);

}  // namespace agent::overview
