// Tested by: tests/system/close_dead_test.py

#include "agent/discovery/connections/closing.hpp"

#include "agent/base/host/held_sockets.hpp"
#include "agent/base/net/connect.hpp"
#include "agent/discovery/connections/close_request.hpp"

#include <fmt/format.h>

#include <vector>

namespace agent::connections {
namespace {

// Appends the connections of one other network namespace. Returns who holds them.
host::SocketHolders add_contained(const std::vector<::pid_t>& processes,
                                  const DeadEndpoints& dead,
                                  std::vector<host::TcpConnection>& to) {
    auto connections = host::list_connections_of(processes.front());
    // A container's loopback is its own.
    std::erase_if(connections, [&](const auto& connection) {
        return connection.inode == 0 || !dead.contains(connection.peer) ||
               connection.peer.address().is_loopback();
    });
    std::set<std::uint64_t> inodes;
    for (const auto& connection : connections) inodes.insert(connection.inode);
    auto holders = host::find_holders(processes, inodes);
    for (auto& connection : connections) {
        const auto holder = holders.find(connection.inode);
        if (holder != holders.end() && host::read_held_times(holder->second, connection))
            to.push_back(connection);
    }
    return holders;
}

}  // namespace

coord::Parsed<std::string> close_dead(const config::ConnectionsConfig& config,
                                      std::string_view line) {
    if (!config.close_dead) return {{}, "[connections] close_dead is not on in root's roster.toml"};
    const auto request = decode_close_request(line);
    if (!request) return {{}, "the request to close connections is malformed"};
    const bool is_for_all = config.cgroup == "/";
    const auto groups = is_for_all ? std::set<std::uint64_t>() : host::ids_of_groups(config.cgroup);
    if (!is_for_all && groups.empty()) return {{}, "there is no control group " + config.cgroup};
    if (request->dead.empty()) return {nothing_closed, {}};

    std::vector<host::TcpConnection> connections;
    std::set<std::uint64_t> of_others;
    std::set<std::uint64_t> unread;
    const auto listed = host::visit_connections([&](const auto& connection) {
        if (!request->dead.contains(connection.peer)) return;
        connections.push_back(connection);
        if (!is_for_all && !groups.contains(connection.control_group))
            of_others.insert(connection.inode);
        if (connection.has_unread_data) unread.insert(connection.inode);
    });
    if (!listed) return {{}, "cannot list sockets: " + net::sentence(listed.error())};
    const auto processes = host::list_group_processes(config.cgroup);
    host::SocketHolders holders;
    for (const auto& [network, contained] : processes.elsewhere)
        holders.merge(add_contained(contained, request->dead, connections));

    auto inodes = choose_sockets(*request, connections);
    const auto own = host::find_holders({request->spared_process}, inodes);
    std::erase_if(inodes, [&](auto one) { return own.contains(one) || of_others.contains(one); });
    // After SOCK_DESTROY, a program can still read what has arrived.
    auto to_find = inodes;
    std::erase_if(to_find, [&](auto one) { return holders.contains(one) || unread.contains(one); });
    holders.merge(host::find_holders(processes.here, to_find));
    const auto reset = std::erase_if(inodes, [&](auto inode) {
        const auto holder = holders.find(inode);
        return holder != holders.end() && host::reset_held(holder->second, inode);
    });
    const auto aborted = host::abort_connections(inodes);
    if (!aborted) return {{}, "the kernel closes no socket: " + net::sentence(aborted.error())};
    if (reset + *aborted == 0) return {nothing_closed, {}};
    return {fmt::format("reset={} aborted={}", reset, *aborted), {}};
}

}  // namespace agent::connections
