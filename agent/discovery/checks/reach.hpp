#pragma once
// Decides from the kernel's lists whether an instance listens where its clients are sent.
//
// Fed by:  ReachWatch.
// Thread:  any; pure functions.
// Holds:   the lists show no NAT, so no verdict but `there` is certain. A service does not name its
//          protocol: a TCP or a UDP socket will do, whoever has opened it.

#include "agent/base/host/sockets.hpp"
#include "agent/base/model/service.hpp"
#include "agent/base/net/endpoint.hpp"
#include "agent/base/net/interfaces.hpp"

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

namespace agent::checks {

struct HostNetwork {
    std::map<std::uint16_t, std::vector<host::Listener>> listeners = {};  // by port
    net::OwnAddresses addresses = {};
    std::vector<std::string> lost = {};  // addresses that this host has had
    // The interfaces with route_localnet, or "all": NAT may lead from there to loopback.
    std::set<std::string> routed_to_loopback = {};
};

enum class Listening {
    there,      // or it is not judged
    not_there,  // its port is open on other addresses only, or its address is lost
    nowhere,    // no socket has its port
    unknown,    // its address is that of a container or another host
};

struct Reach {
    Listening listening = Listening::there;
    std::string why = {};  // for `not_there` and `nowhere`
};

// Where the clients of the service are sent.
net::HostPort published_at(const ServiceDefinition& service, const std::string& node_address);
Reach judge_reach(const ServiceDefinition& service,
                  const std::string& node_address,
                  const HostNetwork& network);

enum class Socket { tcp, other, none, not_judged };
// What listens on this host at the service's very address and port. `other`: only a UDP socket, or
// one that a name or a public address may lead to.
Socket find_socket(const ServiceDefinition& service,
                   const std::string& node_address,
                   const HostNetwork& network);

}  // namespace agent::checks
