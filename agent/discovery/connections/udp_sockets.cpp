// Tested by: tests/system/virtual_test.py
#include "agent/discovery/connections/udp_sockets.hpp"

#include "agent/base/host/held_sockets.hpp"
#include "agent/base/host/program_rights.hpp"
#include "agent/discovery/connections/hook_program.hpp"
#include "agent/discovery/connections/hook_report.hpp"

#include <algorithm>
#include <cerrno>
#include <cstddef>
#include <cstdint>
#include <linux/capability.h>
#include <netinet/in.h>
#include <set>
#include <sys/socket.h>
#include <vector>

namespace agent::connections {
namespace {

// The kernel refuses datagrams to this port, unless the discard service of RFC 863 runs.
constexpr std::uint16_t discard_port = 9;

bool must_move(const SocketOrigin& origin, const Redirection& redirection) {
    const auto port = unpack_endpoint(origin.asked).second;
    const auto is_its = [&origin, port](const Target& target) {
        return pack_endpoint(target.address, target.port == 0 ? port : target.port) ==
               origin.target;
    };
    const auto& [of_containers, of_host] = redirection.at(port);
    return std::ranges::none_of(of_containers, is_its) && std::ranges::none_of(of_host, is_its);
}

// A socket for IPv6 takes this form of an address, too.
bool connect_to_packed(int socket, std::uint64_t endpoint) {
    const auto [address, port] = unpack_endpoint(endpoint);
    const ::sockaddr_in to{AF_INET, htons(port), {htonl(address)}, {}};
    return ::connect(socket, reinterpret_cast<const ::sockaddr*>(&to), sizeof to) == 0;
}

net::Ipv4 read_source_address(int socket) {
    ::sockaddr_in6 own{};
    ::socklen_t size = sizeof own;
    ::getsockname(socket, reinterpret_cast<::sockaddr*>(&own), &size);
    // sockaddr_in has its address in the place of sin6_flowinfo.
    return ntohl(own.sin6_family == AF_INET ? own.sin6_flowinfo : own.sin6_addr.s6_addr32[3]);
}

// Whether a new socket of this network namespace would reach the target from another address.
bool has_stale_source(int socket, std::uint64_t target) {
    int device = 0;  // A disconnect would end the socket's binding to it.
    ::socklen_t size = sizeof device;
    ::getsockopt(socket, SOL_SOCKET, SO_BINDTOIFINDEX, &device, &size);
    const bpf::Handle fresh(::socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0));
    if (device != 0 || !connect_to_packed(fresh.get(), target)) return false;
    const auto kept = read_source_address(socket);
    const auto wanted = read_source_address(fresh.get());
    return kept != wanted && !is_loopback(kept) && !is_loopback(wanted);
}

// The hook draws again, or refuses. The socket keeps its source address, which might not suit the new
// instance; the kernel itself refuses only 127.0.0.1. A disconnect frees that address and the port.
// Returns false if the socket is still where it was.
bool connect_again(int socket, const bpf::Handle& origins, SocketOrigin origin, bool is_here) {
    const auto former = origin.target;
    const bool has_moved = connect_to_packed(socket, origin.asked);
    const bool needs_new_source = has_moved
                                      ? is_here && bpf::read_of_socket(origins, socket, &origin) &&
                                            has_stale_source(socket, origin.target)
                                      : errno == EINVAL;
    const ::sockaddr nowhere{.sa_family = AF_UNSPEC, .sa_data = {}};
    if (!needs_new_source || ::connect(socket, &nowhere, sizeof nowhere) != 0) return has_moved;
    if (connect_to_packed(socket, origin.asked)) return true;
    connect_to_packed(socket, former);  // Without a peer, it would never be found again.
    return false;
}

// A host that is down refuses nothing, so the socket's own kernel must. Returns whether the socket may
// have to move later, without a change of its virtual address.
bool stay_or_refuse(int socket, SocketOrigin& origin, const Redirection& redirection) {
    const auto address = unpack_endpoint(origin.target).first;
    const auto own = read_source_address(socket);
    const auto closed = pack_endpoint(own, discard_port);
    if (redirection.silent.contains(address) && connect_to_packed(socket, closed))
        origin.target = closed;
    else if (address != own && !is_loopback(address))
        return true;
    return !redirection.at(unpack_endpoint(origin.asked).second).of_containers.empty();
}

void move_socket(int socket,
                 const bpf::Handle& origins,
                 const RedirectionsByAddress& changed,
                 bool is_here,
                 MovedSockets& moved) {
    SocketOrigin origin;
    if (!bpf::read_of_socket(origins, socket, &origin)) return;
    const auto found = changed.find(unpack_endpoint(origin.asked).first);
    if (found == changed.end() || !must_move(origin, *found->second) ||
        connect_again(socket, origins, origin, is_here))
        return;
    const bool is_stuck = stay_or_refuse(socket, origin, *found->second);
    // The hook has noted a target without a route, or has forgotten the origin for a real address.
    bpf::write_of_socket(origins, socket, &origin);
    const auto [address, port] = unpack_endpoint(origin.target);
    if (is_stuck && moved.stuck.size() < stuck_sockets_max)
        moved.stuck.insert({found->first, address, port});
}

}  // namespace

MovedSockets move_udp_sockets(const std::string& cgroup,
                              const bpf::Handle& origins,
                              const RedirectionsByAddress& changed) {
    auto processes = host::list_group_processes(cgroup);
    if (!processes.here.empty()) processes.elsewhere[""] = std::move(processes.here);
    MovedSockets moved;
    std::size_t unseen = 0;
    for (const auto& [network, inside] : processes.elsewhere) {
        const auto move = [&, is_here = network.empty()](int socket) {
            move_socket(socket, origins, changed, is_here, moved);
            return true;
        };
        std::set<std::uint64_t> inodes;
        for (const auto& socket : host::list_connections_of(inside.front(), host::Transport::udp))
            inodes.insert(socket.inode);
        unseen += inodes.size();
        for (const auto& [inode, holder] : host::find_holders(inside, inodes))
            if (host::borrow_socket(holder, inode, move)) --unseen;
    }
    moved.lacks_privilege = unseen > 0 && !host::has_capability(CAP_SYS_PTRACE);
    return moved;
}

}  // namespace agent::connections
