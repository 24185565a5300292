// Tested by: tests/system/silent_hosts_test.py
#include "coord/base/keepalive_watch.hpp"

#include <algorithm>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <optional>
#include <sys/socket.h>
#include <utility>

namespace coord {
namespace {

using std::chrono::milliseconds;

constexpr int probe_after_seconds = 1;  // the least that Linux allows
constexpr int probes_max = 127;         // the most; then it closes the connection
// Linux rounds a timer of one second up by as much as 80 ms.
constexpr milliseconds probe_sent_within{1100};
constexpr milliseconds silent_after{1150};
constexpr milliseconds probed_often_until{2500};
constexpr milliseconds often{100};
constexpr milliseconds seldom{500};

bool set_option(int socket, int level, int name, int value) {
    return ::setsockopt(socket, level, name, &value, sizeof value) == 0;
}

// On a connection that has been idle for so long, this also sends a probe at once.
bool set_idle_time(int socket) {
    return set_option(socket, IPPROTO_TCP, TCP_KEEPIDLE, probe_after_seconds);
}

std::optional<Keepalive> read_times(int socket) {
    ::tcp_info info{};
    ::socklen_t size = sizeof info;
    if (socket < 0 || ::getsockopt(socket, IPPROTO_TCP, TCP_INFO, &info, &size) != 0) return {};
    const auto from_us = [](std::uint32_t us) { return milliseconds(us / 1000); };
    const milliseconds heard(std::min(info.tcpi_last_ack_recv, info.tcpi_last_data_recv));
    const auto silence = heard - std::min(from_us(info.tcpi_rtt), heard);
    // Each retransmission doubles the timeout, so the timeouts so far add up to this.
    const auto doublings = std::min<unsigned>(info.tcpi_backoff, 31);
    const auto retransmitted =
        from_us(info.tcpi_retransmits == 0 ? 0 : info.tcpi_rto - (info.tcpi_rto >> doublings));
    return Keepalive{{}, silence, std::max(silence - probe_sent_within, retransmitted)};
}

}  // namespace

KeepaliveWatch::KeepaliveWatch(boost::asio::io_context& io, milliseconds period, milliseconds delay)
    : period_(period), delay_(delay), looking_(io, "keepalive", {}, [this] { look(); }) {
    looking_.start_asleep();
}

void KeepaliveWatch::add(Socket socket, Listener listener) {
    const int descriptor = socket();
    if (!set_idle_time(descriptor) ||
        !set_option(descriptor, IPPROTO_TCP, TCP_KEEPINTVL, probe_after_seconds) ||
        !set_option(descriptor, IPPROTO_TCP, TCP_KEEPCNT, probes_max) ||
        !set_option(descriptor, SOL_SOCKET, SO_KEEPALIVE, 1))
        return;
    const auto now = std::chrono::steady_clock::now();
    schedule({std::move(socket), std::move(listener)}, now + silent_after + delay_, now);
    looking_.wake_at(due_.begin()->first);
}

void KeepaliveWatch::schedule(Watched watched, Loop::Time latest, Loop::Time now) {
    const auto shared = latest - latest.time_since_epoch() % period_;
    due_.emplace(shared > now && !watched.is_silent ? shared : latest, std::move(watched));
}

void KeepaliveWatch::look() {
    const auto now = std::chrono::steady_clock::now();
    while (!due_.empty() && due_.begin()->first <= now)
        look_at(std::move(due_.extract(due_.begin()).mapped()), now);
    if (!due_.empty()) looking_.wake_at(due_.begin()->first);
}

void KeepaliveWatch::look_at(Watched watched, Loop::Time now) {
    using enum Keepalive::Event;
    const int socket = watched.socket();
    auto times = read_times(socket);
    if (!times) {
        if (watched.is_silent) watched.listener({closed});
        return;
    }
    const bool was_silent = std::exchange(watched.is_silent, times->silence >= silent_after);
    if (!watched.is_silent) {
        if (was_silent) watched.listener({answers_again});
        return schedule(std::move(watched), now - times->silence + silent_after + delay_, now);
    }
    const bool probes = times->silence < probed_often_until;
    if (probes) set_idle_time(socket);
    times->event = was_silent ? stays_silent : fell_silent;
    watched.listener(*times);
    schedule(std::move(watched), now + (probes ? often : seldom), now);
}

}  // namespace coord
