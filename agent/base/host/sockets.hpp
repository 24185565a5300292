#pragma once
// This host's TCP connections to given endpoints, and the ports on which it listens, as the kernel
// lists them (sock_diag).
//
// Fed by:  the metrics, `roster services NAME --connections`, sources/systemd_units, callers.
// Thread:  any. Takes the kernel some milliseconds for 10,000 connections; find_opener() microseconds.
// Holds:   sees one network namespace: those of containers are their own.
// Fails:   a system error: without netlink sockets, or without CAP_NET_ADMIN to close connections.

#include "coord/base/result.hpp"

#include <boost/asio/ip/tcp.hpp>

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <istream>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

struct inet_diag_msg;  // NOLINT(readability-identifier-naming): the kernel names it

namespace agent::host {

using Endpoint = boost::asio::ip::tcp::endpoint;
// The number of established connections to each endpoint.
using ConnectionCounts = std::map<Endpoint, std::size_t>;

// Counts for the endpoints that are in `counts`. Counts at most `connections_max` connections.
coord::Result<void> count_connections(ConnectionCounts& counts);
// The same, and closes them: both ends get an error.
coord::Result<void> close_connections(ConnectionCounts& counts);

// The failure of an agent's test connection says nothing about programs: the instance may have only UDP.
// Such a socket has this limit of its rate, because the kernel reports no other option of a closed one.
inline constexpr std::uint32_t test_pacing_rate = 0x5252'5252;  // the same in both byte orders
void mark_as_test(int socket);

// A TCP socket that connects, or that may still send or receive.
struct TcpConnection {
    Endpoint peer = {};
    std::uint64_t inode = 0;  // 0: its program has closed it
    std::uint32_t user = 0;
    std::uint64_t control_group = 0;  // 0: the kernel does not say
    bool retransmits = false;         // or waits for the answer to a probe; never a test
    bool has_stalled = false;  // it retransmits data, and the peer has once taken or sent some
    bool has_unread_data = false;
    // When its last segment came, if only an acknowledgment.
    std::chrono::steady_clock::time_point heard = std::chrono::steady_clock::time_point::min();
    std::chrono::microseconds round_trip{0};  // with its variation; 0: not measured yet
    Endpoint own = {};
    bool is_established = true;  // otherwise it connects, or one end has closed it
    bool has_freebind = false;   // see Opener
};
coord::Result<void> visit_connections(const std::function<void(const TcpConnection&)>& visit);
// Reads /proc/PID/net/tcp or tcp6. Sets only `peer`, `inode` and `user`.
std::vector<TcpConnection> parse_tcp_table(std::istream& table);
// Closes these sockets with SOCK_DESTROY: their programs get ECONNABORTED. Returns their number.
coord::Result<std::size_t> abort_connections(const std::set<std::uint64_t>& inodes);
// Sets `retransmits`, `has_stalled`, `heard` and `round_trip`, from a descriptor of the socket.
coord::Result<void> read_times(int socket, TcpConnection& connection);
// How often a retransmission timer has expired in this network namespace. This is cheap to ask.
std::optional<std::uint64_t> count_tcp_timeouts();
// The same for connections that have failed to open.
std::optional<std::uint64_t> count_failed_connects();
// Where the connection goes.
Endpoint find_peer(const ::inet_diag_msg& socket);

// The TCP ports on which the processes of a control group listen, such as "/system.slice/web.service".
// The sockets that systemd has opened for them are not among these.
std::set<std::uint16_t> listening_ports(const std::string& control_group);
// A TCP socket that listens, or a UDP socket without a peer.
struct Listener {
    boost::asio::ip::address address;
    bool is_v6_only = false;
    std::uint16_t port = 0;
    bool is_tcp = true;

    bool operator==(const Listener&) const = default;
};
enum class Transport { tcp, udp };
// Returns the whole list, in the kernel's order, or an error. Takes 0.5 ms for 1,000 listeners.
// Connections cost nothing for TCP.
coord::Result<std::vector<Listener>> list_listeners(Transport transport);
// Reads /proc/net/udp or udp6. A kernel without the module udp_diag has only these.
std::vector<Listener> parse_udp_table(std::istream& table);
// How many connections to the TCP port wait until the process there accepts them. A process that is
// stopped accepts none. 0 if no process listens.
std::size_t waiting_connections(std::uint16_t port);

// The user and the control group that opened the client's socket of a connection within this host.
struct Opener {
    bool is_open = false;  // otherwise, the kernel reports root, and the other fields are unknown
    std::uint32_t user = 0;
    std::uint64_t control_group = 0;  // 0: the kernel does not say
    bool has_freebind =
        false;  // IP_FREEBIND: an agent connects on behalf of others, see net/connect
};
// `near` and `far` as an accepted socket has them. no_such_file_or_directory: not from this host.
coord::Result<Opener> find_opener(const Endpoint& near, const Endpoint& far);

// The kernel's number of a control group: the inode of its directory. 0: there is none.
std::uint64_t id_of_group(const std::string& control_group);
// The same for the group and all groups below it.
std::set<std::uint64_t> ids_of_groups(const std::string& control_group);

inline constexpr std::size_t connections_max = 100'000;  // of each address family

// Returns where the control groups of version 2 are mounted; empty: nowhere.
std::string root_of_groups();

}  // namespace agent::host
