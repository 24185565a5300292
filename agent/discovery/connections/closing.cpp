// Tested by: tests/system/close_dead_test.py

#include "agent/discovery/connections/closing.hpp"

#include "agent/base/host/held_sockets.hpp"
#include "agent/base/net/connect.hpp"
#include "agent/discovery/connections/close_request.hpp"

#include <fmt/format.h>

#include <utility>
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

struct SocketCloser {
    host::SocketHolders holders;
    std::set<std::uint64_t> unread;  // After SOCK_DESTROY, a program can still read these.
    std::size_t reset = 0;
    std::size_t aborted = 0;
    std::string error;

    void close(std::set<std::uint64_t> inodes) {
        reset += std::erase_if(inodes, [this](auto inode) {
            const auto holder = holders.find(inode);
            return holder != holders.end() && !unread.contains(inode) &&
                   host::reset_held(holder->second, inode);
        });
        if (const auto count = host::abort_connections(inodes))
            aborted += *count;
        else
            error = net::sentence(count.error());
    }

    [[nodiscard]] coord::Parsed<std::string> report() const {
        if (!error.empty()) return {{}, "the kernel closes no socket: " + error};
        if (reset + aborted == 0) return {nothing_closed, {}};
        return {fmt::format("reset={} aborted={}", reset, aborted), {}};
    }
};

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
    SocketCloser closer;
    const auto listed = host::visit_connections([&](const auto& connection) {
        if (!request->dead.contains(connection.peer)) return;
        connections.push_back(connection);
        if (!is_for_all && !groups.contains(connection.control_group))
            of_others.insert(connection.inode);
        if (connection.has_unread_data) closer.unread.insert(connection.inode);
    });
    if (!listed) return {{}, "cannot list sockets: " + net::sentence(listed.error())};
    const auto processes = host::list_group_processes(config.cgroup);
    for (const auto& [network, contained] : processes.elsewhere)
        closer.holders.merge(add_contained(contained, request->dead, connections));

    auto inodes = choose_sockets(*request, connections);
    const auto own = host::find_holders({request->spared_process}, inodes);
    std::erase_if(inodes, [&](auto one) { return own.contains(one) || of_others.contains(one); });
    auto to_find = inodes;
    std::erase_if(to_find, [&](auto one) { return closer.holders.contains(one); });
    closer.holders.merge(host::find_holders(processes.here, to_find));

    const auto quiet = find_quiet(inodes, connections);
    for (const auto& connection : quiet) inodes.erase(connection.inode);
    closer.close(std::exchange(inodes, {}));
    const auto living = host::probe_held(closer.holders, quiet);
    for (const auto& connection : quiet)
        if (!living.contains(connection.peer)) inodes.insert(connection.inode);
    closer.close(std::move(inodes));
    return closer.report();
}

}  // namespace agent::connections
