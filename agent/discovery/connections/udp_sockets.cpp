// Tested by: tests/system/virtual_test.py
#include "agent/discovery/connections/udp_sockets.hpp"

#include "agent/base/host/held_sockets.hpp"
#include "agent/base/host/program_rights.hpp"
#include "agent/discovery/connections/hook_program.hpp"

#include <algorithm>
#include <cerrno>
#include <cstddef>
#include <linux/capability.h>
#include <netinet/in.h>
#include <set>
#include <sys/socket.h>
#include <vector>

namespace agent::connections {
namespace {

bool must_move(const SocketOrigin& origin, const RedirectionsByAddress& changed) {
    const auto [address, port] = unpack_endpoint(origin.asked);
    const auto redirection = changed.find(address);
    if (redirection == changed.end()) return false;
    const auto is_its = [&origin, asked = port](const Target& target) {
        return pack_endpoint(target.address, target.port == 0 ? asked : target.port) ==
               origin.target;
    };
    const auto& [of_containers, of_host] = redirection->second->at(port);
    return std::ranges::none_of(of_containers, is_its) && std::ranges::none_of(of_host, is_its);
}

// The hook draws again, or refuses. A socket for IPv6 takes this form of an address, too.
bool connect_again(int socket, const SocketOrigin& origin) {
    const auto [address, port] = unpack_endpoint(origin.asked);
    const ::sockaddr_in to{AF_INET, htons(port), {htonl(address)}, {}};
    const auto connect = [&] {
        return ::connect(socket, reinterpret_cast<const ::sockaddr*>(&to), sizeof to) == 0;
    };
    if (connect()) return true;
    // The socket has kept the source address 127.0.0.1, which cannot leave the host.
    const ::sockaddr nowhere{.sa_family = AF_UNSPEC, .sa_data = {}};
    return errno == EINVAL && ::connect(socket, &nowhere, sizeof nowhere) == 0 && connect();
}

}  // namespace

bool move_udp_sockets(const std::string& cgroup,
                      const bpf::Handle& origins,
                      const RedirectionsByAddress& changed) {
    auto processes = host::list_group_processes(cgroup);
    if (!processes.here.empty()) processes.elsewhere[""] = std::move(processes.here);
    const auto move = [&](int socket) {
        SocketOrigin origin;
        if (bpf::read_of_socket(origins, socket, &origin) && must_move(origin, changed))
            connect_again(socket, origin);
        return true;
    };
    std::size_t unseen = 0;
    for (const auto& [network, inside] : processes.elsewhere) {
        std::set<std::uint64_t> inodes;
        for (const auto& socket : host::list_connections_of(inside.front(), host::Transport::udp))
            inodes.insert(socket.inode);
        unseen += inodes.size();
        for (const auto& [inode, holder] : host::find_holders(inside, inodes))
            if (host::borrow_socket(holder, inode, move)) --unseen;
    }
    return unseen == 0 || host::has_capability(CAP_SYS_PTRACE);
}

}  // namespace agent::connections
