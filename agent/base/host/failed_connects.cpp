// Tested by: tests/system/half_dead_test.py
#include "agent/base/host/failed_connects.hpp"

#include <array>
#include <bit>
#include <cerrno>
#include <chrono>
#include <cstdint>
#include <linux/filter.h>
#include <linux/inet_diag.h>
#include <linux/netlink.h>
#include <linux/sock_diag.h>
#include <optional>
#include <sys/socket.h>
#include <unistd.h>
#include <utility>

namespace agent::host {
namespace {

constexpr std::chrono::minutes listens_after_failure{1};
constexpr int reports_read_max = 1000;  // in one call

struct ClosedSocket {
    ::nlmsghdr header;
    ::inet_diag_msg socket;
};

// Drops the reports of sockets whose tcp_info has tcpi_bytes_acked or tcpi_bytes_received. The
// acknowledged SYN counts as a byte. Also drops tests, by their tcpi_max_pacing_rate.
bool keep_only_failures(int socket) {
    constexpr std::uint32_t counts_at = sizeof(::nlattr) + 120;
    constexpr std::uint32_t rate_at = counts_at - (std::endian::native == std::endian::big ? 4 : 8);
    constexpr auto find_attribute = static_cast<std::uint32_t>(SKF_AD_OFF + SKF_AD_NLATTR);
    std::array<::sock_filter, 16> code{{
        {BPF_LD | BPF_IMM, 0, 0, sizeof(ClosedSocket)},
        {BPF_LDX | BPF_IMM, 0, 0, INET_DIAG_INFO},
        {BPF_LD | BPF_ABS, 0, 0, find_attribute},
        {BPF_MISC | BPF_TAX, 0, 0, 0},
        {BPF_LD | BPF_IND, 0, 0, rate_at},
        {BPF_JMP | BPF_JEQ, 9, 0, test_pacing_rate},
        {BPF_LD | BPF_IND, 0, 0, counts_at},
        {BPF_JMP | BPF_JEQ, 0, 7, 0},
        {BPF_LD | BPF_IND, 0, 0, counts_at + 4},
        {BPF_JMP | BPF_JEQ, 0, 5, 0},
        {BPF_LD | BPF_IND, 0, 0, counts_at + 8},
        {BPF_JMP | BPF_JEQ, 0, 3, 0},
        {BPF_LD | BPF_IND, 0, 0, counts_at + 12},
        {BPF_JMP | BPF_JEQ, 0, 1, 0},
        {BPF_RET, 0, 0, UINT32_MAX},
        {BPF_RET, 0, 0, 0},
    }};
    const ::sock_fprog program{code.size(), code.data()};
    return ::setsockopt(socket, SOL_SOCKET, SO_ATTACH_FILTER, &program, sizeof program) == 0;
}

class LinuxFailedConnects final : public FailedConnects {
public:
    ~LinuxFailedConnects() override { stop_listening(); }

    coord::Result<std::set<Endpoint>> take(bool expects_some) override {
        const auto now = std::chrono::steady_clock::now();
        const auto count = count_failed_connects();
        const auto before = std::exchange(count_, count);
        if (before && before != count) listens_until_ = now + listens_after_failure;
        std::set<Endpoint> peers;
        if (!expects_some && now >= listens_until_) {
            stop_listening();
            return peers;
        }
        if (socket_ < 0 && !listen()) {
            const coord::Error error(errno, boost::system::system_category());
            stop_listening();
            return error;
        }
        for (int left = reports_read_max; left > 0; --left) {
            ClosedSocket closed{};  // The rest of the report is cut off.
            const auto size = ::recv(socket_, &closed, sizeof closed, MSG_DONTWAIT);
            if (size < 0 && errno != ENOBUFS) break;
            const auto peer = find_peer(closed.socket);
            if (!peer.address().is_unspecified()) peers.insert(peer);
        }
        return peers;
    }

private:
    bool listen() {
        constexpr auto groups =
            1U << (SKNLGRP_INET_TCP_DESTROY - 1U) | 1U << (SKNLGRP_INET6_TCP_DESTROY - 1U);
        const ::sockaddr_nl own{AF_NETLINK, 0, 0, groups};
        socket_ = ::socket(AF_NETLINK, SOCK_DGRAM | SOCK_CLOEXEC, NETLINK_SOCK_DIAG);
        return socket_ >= 0 && keep_only_failures(socket_) &&
               ::bind(socket_, reinterpret_cast<const ::sockaddr*>(&own), sizeof own) == 0;
    }
    void stop_listening() {
        if (socket_ >= 0) ::close(std::exchange(socket_, -1));
    }

    int socket_ = -1;
    std::optional<std::uint64_t> count_;
    std::chrono::steady_clock::time_point listens_until_;
};

}  // namespace

std::unique_ptr<FailedConnects> make_linux_failed_connects() {
    return std::make_unique<LinuxFailedConnects>();
}

}  // namespace agent::host
