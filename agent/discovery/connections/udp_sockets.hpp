#pragma once
// Moves connected UDP sockets from an instance that has left their virtual address to another one.
//
// Fed by:  Hook, after it has written an address that UDP sockets use.
// Thread:  that of the hook. It reads the descriptors of the programs.
// Holds:   while its address has no target, a socket stays with an instance that is still registered.
//          If that has gone, the socket's datagrams are refused until there is a target.
// Fails:   a socket that cannot be borrowed stays, too: see held_sockets.hpp.

#include "agent/base/bpf/kernel.hpp"
#include "agent/discovery/connections/slots.hpp"

#include <map>
#include <string>

namespace agent::connections {

using RedirectionsByAddress = std::map<net::Ipv4, const Redirection*>;

// `origins` is the map of SocketOrigin. Returns false if it lacks the privilege for a socket.
[[nodiscard]] bool move_udp_sockets(const std::string& cgroup,
                                    const bpf::Handle& origins,
                                    const RedirectionsByAddress& changed);

}  // namespace agent::connections
