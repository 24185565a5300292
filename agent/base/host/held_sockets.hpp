#pragma once
// Reaches sockets through the processes that hold them, in any network namespace.
//
// Fed by:  /proc.
// Read by: connections/closing and udp_sockets.
// Thread:  any. Reads the descriptors of many processes: not on the agent thread.
// Holds:   only sockets that the caller has named are borrowed, and only for a moment.
// Fails:   without CAP_SYS_PTRACE and pidfd_getfd() (Linux 5.6), it finds and resets nothing of
//          other processes.
// Source:  pidfd_getfd(2); connect(2) on AF_UNSPEC; tcp(7); proc(5).

#include "agent/base/host/sockets.hpp"

#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <sys/types.h>
#include <vector>

namespace agent::host {

struct SocketHolder {
    ::pid_t process = 0;
    int descriptor = -1;
};
using SocketHolders = std::map<std::uint64_t, SocketHolder>;  // by the socket's inode

// The processes of a control group, such as "/system.slice", and of the groups below it.
struct GroupProcesses {
    std::vector<::pid_t> here;                              // in this network namespace
    std::map<std::string, std::vector<::pid_t>> elsewhere;  // by their network namespace
};
GroupProcesses list_group_processes(const std::string& control_group);

// Returns one holder for each of the sockets that one of these processes has open.
SocketHolders find_holders(const std::vector<::pid_t>& processes,
                           const std::set<std::uint64_t>& inodes);

// Calls `use` with a copy of the descriptor, if that is still the same socket. Returns its result.
bool borrow_socket(const SocketHolder& holder,
                   std::uint64_t inode,
                   const std::function<bool(int socket)>& use);

// The connections of the process's network namespace, with `peer`, `inode` and `user` only.
std::vector<TcpConnection> list_connections_of(::pid_t process,
                                               Transport transport = Transport::tcp);
// As read_times(). Returns false if the socket cannot be reached.
bool read_held_times(const SocketHolder& holder, TcpConnection& connection);
// Has the kernel send keepalive probes on a few of the connections to each peer, waits 1.2 s, and
// restores their options. The peer's kernel answers these whatever its program does. Returns the
// peers that may live: a probe was answered, or the kernel held it back behind a full window.
std::set<Endpoint> probe_held(const SocketHolders& holders,
                              const std::vector<TcpConnection>& connections);
// Ends the connection so that its program gets ECONNRESET, or EPIPE from a call that is blocked.
// Unread data is lost. Returns false if the socket cannot be reached.
bool reset_held(const SocketHolder& holder, std::uint64_t inode);

}  // namespace agent::host
