#pragma once
// Moves connected UDP sockets from an instance that has left their virtual address to another one.
//
// Fed by:  Hook, after it has written an address that UDP sockets use.
// Thread:  that of the hook. It reads the descriptors of the programs.
// Holds:   a socket that cannot move stays with its instance, unless that host is `silent`. Then its
//          datagrams are refused until it can move.
// Fails:   a socket that cannot be borrowed stays, too: see held_sockets.hpp.

#include "agent/base/bpf/kernel.hpp"
#include "agent/discovery/connections/hook_report.hpp"
#include "agent/discovery/connections/slots.hpp"

#include <map>
#include <set>
#include <string>

namespace agent::connections {

using RedirectionsByAddress = std::map<net::Ipv4, const Redirection*>;

struct MovedSockets {
    std::set<StuckSockets> stuck;
    bool lacks_privilege = false;  // for a socket
};

// `origins` is the map of SocketOrigin.
MovedSockets move_udp_sockets(const std::string& cgroup,
                              const bpf::Handle& origins,
                              const RedirectionsByAddress& changed);

}  // namespace agent::connections
