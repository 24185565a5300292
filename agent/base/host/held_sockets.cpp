// Tested by: tests/system/close_dead_test.py

#include "agent/base/host/held_sockets.hpp"

#include "agent/base/net/decimal.hpp"

#include <boost/asio/io_context.hpp>
#include <boost/asio/steady_timer.hpp>
#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <charconv>
#include <filesystem>
#include <fstream>
#include <iterator>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

namespace agent::host {
namespace {

// The entries of a folder of /proc that are numbers.
std::vector<int> numbers_in(const std::string& folder) {
    std::vector<int> numbers;
    std::error_code error;
    std::filesystem::directory_iterator entry(folder, error);
    for (; entry != std::filesystem::directory_iterator(); entry.increment(error))
        if (const auto number = net::parse_decimal(entry->path().filename().native()))
            numbers.push_back(static_cast<int>(*number));
    return numbers;
}

// Empty: it cannot be read.
std::string target_in_proc(const std::string& link) {
    std::array<char, 64> target{};
    const auto size = ::readlink(link.c_str(), target.data(), target.size());
    return {target.data(), size < 0 ? 0 : static_cast<std::size_t>(size)};
}

bool runs_in_group(::pid_t process, const std::string& control_group) {
    if (control_group == "/") return true;
    std::ifstream file(fmt::format("/proc/{}/cgroup", process));
    for (std::string line; std::getline(file, line);)
        if ((line + "/").starts_with("0::" + control_group + "/")) return true;
    return false;
}

constexpr std::size_t probed_per_peer = 4;
constexpr int probe_rounds = 2;
// A peer answers two probes a second at most, and none is sent before a second of silence.
constexpr std::chrono::milliseconds probe_round{600};

struct Keepalive {
    int is_on = 1;
    int idle_seconds = 1;
};

struct ProbedSocket {
    SocketHolder holder;
    TcpConnection connection;
    Keepalive of_program = {};

    bool save_keepalive() {
        return borrow_socket(holder, connection.inode, [this](int socket) {
            auto& [is_on, idle] = of_program;
            ::socklen_t size = sizeof(int);
            return ::getsockopt(socket, SOL_SOCKET, SO_KEEPALIVE, &is_on, &size) == 0 &&
                   ::getsockopt(socket, IPPROTO_TCP, TCP_KEEPIDLE, &idle, &size) == 0;
        });
    }

    // The second option sends a probe at once if the connection has been idle for so long.
    void set_keepalive(Keepalive to) const {
        borrow_socket(holder, connection.inode, [&to](int socket) {
            ::setsockopt(socket, SOL_SOCKET, SO_KEEPALIVE, &to.is_on, sizeof(int));
            ::setsockopt(socket, IPPROTO_TCP, TCP_KEEPIDLE, &to.idle_seconds, sizeof(int));
            return true;
        });
    }

    [[nodiscard]] bool is_unanswered() const {
        constexpr std::chrono::milliseconds rounding{100};
        auto now = connection;
        return read_held_times(holder, now) && now.retransmits &&
               now.heard < connection.heard + rounding;
    }
};

}  // namespace

GroupProcesses list_group_processes(const std::string& control_group) {
    GroupProcesses processes;
    const auto own = target_in_proc("/proc/self/ns/net");
    for (const auto process : numbers_in("/proc")) {
        const auto network = target_in_proc(fmt::format("/proc/{}/ns/net", process));
        if (network.empty() || !runs_in_group(process, control_group)) continue;
        (network == own ? processes.here : processes.elsewhere[network]).push_back(process);
    }
    return processes;
}

SocketHolders find_holders(const std::vector<::pid_t>& processes,
                           const std::set<std::uint64_t>& inodes) {
    constexpr std::string_view prefix = "socket:[";
    SocketHolders holders;
    for (const auto process : processes) {
        if (holders.size() == inodes.size()) break;
        const auto folder = fmt::format("/proc/{}/fd/", process);
        for (const auto descriptor : numbers_in(folder)) {
            const auto target = target_in_proc(folder + std::to_string(descriptor));
            if (!target.starts_with(prefix)) continue;
            std::uint64_t inode = 0;
            std::from_chars(&target[prefix.size()], &target.back(), inode);
            if (inodes.contains(inode)) holders[inode] = {process, descriptor};
        }
    }
    return holders;
}

bool borrow_socket(const SocketHolder& holder,
                   std::uint64_t inode,
                   const std::function<bool(int socket)>& use) {
    const auto process = static_cast<int>(::syscall(SYS_pidfd_open, holder.process, 0));
    if (process < 0) return false;
    const auto copy = static_cast<int>(::syscall(SYS_pidfd_getfd, process, holder.descriptor, 0));
    ::close(process);
    if (copy < 0) return false;
    struct ::stat status {};
    const bool is_used = ::fstat(copy, &status) == 0 && S_ISSOCK(status.st_mode) &&
                         status.st_ino == inode && use(copy);
    ::close(copy);
    return is_used;
}

std::vector<TcpConnection> list_connections_of(::pid_t process, Transport transport) {
    const auto* const table = transport == Transport::tcp ? "tcp" : "udp";
    std::vector<TcpConnection> connections;
    for (const auto* family : {"", "6"}) {
        std::ifstream file(fmt::format("/proc/{}/net/{}{}", process, table, family));
        std::ranges::copy(parse_tcp_table(file), std::back_inserter(connections));
    }
    std::erase_if(connections, [](const auto& one) { return one.peer.port() == 0; });
    return connections;
}

bool read_held_times(const SocketHolder& holder, TcpConnection& connection) {
    return borrow_socket(holder, connection.inode, [&](int socket) {
        return read_times(socket, connection).has_value();
    });
}

// It keeps no copy while it waits: epoll would go on reporting a socket that its program has closed.
std::set<Endpoint> probe_held(const SocketHolders& holders,
                              const std::vector<TcpConnection>& connections) {
    std::vector<ProbedSocket> probed;
    ConnectionCounts counts;
    for (const auto& connection : connections) {
        const auto holder = holders.find(connection.inode);
        if (holder == holders.end() || counts[connection.peer] == probed_per_peer) continue;
        ProbedSocket socket{holder->second, connection};
        if (!socket.save_keepalive()) continue;
        probed.push_back(socket);
        ++counts[connection.peer];
    }
    for (int round = 0; round < probe_rounds && !probed.empty(); ++round) {
        for (const auto& socket : probed) socket.set_keepalive({});
        boost::asio::io_context io;
        boost::asio::steady_timer(io, probe_round).wait();
    }
    std::set<Endpoint> living;
    for (const auto& socket : probed) {
        if (!socket.is_unanswered()) living.insert(socket.connection.peer);
        socket.set_keepalive(socket.of_program);
    }
    return living;
}

bool reset_held(const SocketHolder& holder, std::uint64_t inode) {
    return borrow_socket(holder, inode, [](int socket) {
        const ::sockaddr nowhere{.sa_family = AF_UNSPEC, .sa_data = {}};
        return ::connect(socket, &nowhere, sizeof nowhere) == 0;
    });
}

}  // namespace agent::host
