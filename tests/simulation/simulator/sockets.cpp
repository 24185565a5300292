#include "tests/simulation/simulator/sockets.hpp"

#include <algorithm>
#include <netinet/in.h>
#include <sys/socket.h>

namespace simulation {
namespace {

using agent::connections::is_loopback;
using std::chrono::milliseconds;
using std::chrono::seconds;

constexpr std::size_t buffer_bytes = std::size_t{256} << 10U;
constexpr agent::net::Ipv4Range virtual_range{0xc6120000, 15};  // 198.18.0.0
constexpr seconds arp_gives_up{3};
constexpr int syn_retries = 6;

std::uint64_t last_socket = 0;

std::uint16_t take_port(Host& host) {
    constexpr std::uint16_t first = 32768;
    constexpr std::uint16_t count = 28000;
    host.last_port = static_cast<std::uint16_t>((host.last_port + 1) % count);
    return first + host.last_port;
}

// Does what the hook's program does in connect().
bool redirect(const Host& host, Address& to) {
    if (!host.redirections || !virtual_range.contains(to.ip)) return true;
    const auto found = host.redirections->find(to.ip);
    if (found == host.redirections->end()) return false;
    const auto& [of_containers, of_host] = found->second.at(to.port);
    const auto slots = agent::connections::make_slots(of_host.empty() ? of_containers : of_host);
    if (slots.empty()) return false;
    const auto& slot = slots[random_numbers()() % slots.size()];
    const bool is_first = static_cast<std::uint32_t>(random_numbers()()) < slot.threshold;
    const auto& target = is_first ? slot.first : slot.second;
    to = {target.address, target.port == 0 ? to.port : target.port};
    return true;
}

}  // namespace

Socket::Socket(Host& of) : host(of), number(++last_socket), boot_(of.boot) {
    host.sockets[number] = this;
}

void Socket::close() {
    is_closed = true;
    on_change = nullptr;
    host.sockets.erase(number);
}

int Socket::bind(Address address) {
    if (!is_loopback(address.ip) && address.ip != host.address) return EADDRNOTAVAIL;
    if (!is_unix && address.port == 0) address.port = take_port(host);
    if (find_listener(host, address) != nullptr) return EADDRINUSE;
    local = std::move(address);
    return 0;
}

bool Socket::aim_at(Address to) {
    asked = to.ip;
    if (!redirect(host, to)) return false;
    if (local.ip == 0) local.ip = is_loopback(to.ip) ? INADDR_LOOPBACK : host.address;
    if (local.port == 0) local.port = take_port(host);
    remote = std::move(to);
    return true;
}

Socket* Socket::find_listener(const Host& on, const Address& address) const {
    for (const auto& [key, socket] : on.sockets) {
        const auto& bound = socket->local;
        if (bound.port == address.port && bound.path == address.path &&
            (bound.ip == 0 || address.ip == 0 || bound.ip == address.ip) &&
            socket->is_stream() == is_stream() && (socket->listens() || !is_stream()))
            return socket;
    }
    return nullptr;
}

// ---- UDP

std::uint32_t Datagrams::events() const {
    const bool is_readable = !received_.empty() || is_shut_down_;
    return EPOLLOUT | (is_readable ? +EPOLLIN : 0U) | (error != 0 ? +EPOLLERR : 0U);
}

::ssize_t Datagrams::read(std::span<char> into) {
    if (error != 0) return -std::exchange(error, 0);
    if (received_.empty()) return is_shut_down_ ? 0 : -EAGAIN;
    last_sender = received_.front().first;
    const auto size = received_.front().second.copy(into.data(), into.size());
    received_.pop_front();
    return static_cast<::ssize_t>(size);
}

::ssize_t Datagrams::write(std::string_view bytes) {
    return remote ? send_to(*remote, bytes) : -EDESTADDRREQ;
}

::ssize_t Datagrams::send_to(const Address& to, std::string_view bytes) {
    if (local.port == 0) local.port = take_port(host);
    const auto source = is_loopback(to.ip) ? INADDR_LOOPBACK : host.address;
    const Address from{local.ip == 0 ? source : local.ip, local.port};
    auto arrive = [this, keep = shared_from_this(), from, to, text = std::string(bytes)] {
        if (decide_fate({host, from.ip, to.ip, true, to.port}) != Fate::arrives) return;
        if (auto* const found = find_listener(*find_host(host, to.ip), to)) {
            dynamic_cast<Datagrams&>(*found).received_.emplace_back(from, text);
            found->notify();
        } else if (remote) {
            error = ECONNREFUSED;
            notify();
        }
    };
    after(draw_latency(host, to.ip), std::move(arrive));
    return static_cast<::ssize_t>(bytes.size());
}

int Datagrams::shut_down(int /*how*/) {
    is_shut_down_ = true;
    notify();
    return ENOTCONN;
}

// ---- TCP, as its program sees it

std::uint32_t Stream::events() const {
    switch (state_) {
        case State::fresh: return EPOLLOUT | EPOLLHUP;
        case State::listening: return backlog.empty() ? 0U : +EPOLLIN;
        case State::connecting: return 0;
        case State::failed: return EPOLLIN | EPOLLOUT | EPOLLHUP | (error != 0 ? +EPOLLERR : 0U);
        case State::open: break;
    }
    return (!inbox.empty() || has_received_end_ ? +EPOLLIN : 0U) |
           (outbox_.size() < buffer_bytes ? +EPOLLOUT : 0U) |
           (has_received_end_ ? +EPOLLRDHUP : 0U);
}

::ssize_t Stream::read(std::span<char> into) {
    if (inbox.empty()) {
        if (error != 0) return -std::exchange(error, 0);
        if (state_ == State::fresh) return -ENOTCONN;
        return has_received_end_ || state_ == State::failed ? 0 : -EAGAIN;
    }
    const auto size = inbox.copy(into.data(), into.size());
    inbox.erase(0, size);
    if (const auto peer = peer_.lock()) peer->send_more();
    return static_cast<::ssize_t>(size);
}

::ssize_t Stream::write(std::string_view bytes) {
    if (error != 0) return -std::exchange(error, 0);
    if (wants_to_end_ || (!is_open() && !is_connecting())) return -EPIPE;
    if (outbox_.size() >= buffer_bytes) return -EAGAIN;
    if (!is_of_program) bytes = bytes.substr(0, buffer_bytes);
    outbox_ += bytes;
    send_more();
    return static_cast<::ssize_t>(bytes.size());
}

int Stream::connect(Address to) {
    if (state_ != State::fresh) return is_connecting() ? EALREADY : EISCONN;
    is_client_ = true;
    if (is_unix) {
        auto* const listener = dynamic_cast<Stream*>(find_listener(host, to));
        if (listener == nullptr) return ECONNREFUSED;
        listener->backlog.push_back(make_pair());
        listener->notify();
        return 0;
    }
    if (!aim_at(std::move(to))) return ECONNREFUSED;
    state_ = State::connecting;
    trying_since_ = now();
    later(draw_latency(host, remote->ip), [this] { attempt_handshake(); });
    return EINPROGRESS;
}

std::shared_ptr<Stream> Stream::make_pair() {
    remote.emplace();
    state_ = State::open;
    return make_peer(host);
}

int Stream::shut_down(int how) {
    if (!is_open()) return ENOTCONN;
    wants_to_end_ = wants_to_end_ || how != SHUT_RD;
    has_received_end_ = has_received_end_ || how != SHUT_WR;
    send_more();
    notify();
    return 0;
}

void Stream::close() {
    Socket::close();
    for (const auto& waiting : std::exchange(backlog, {})) {
        waiting->reset(ECONNRESET);
        waiting->close();
    }
    if (!is_open() || resets_at_close || !inbox.empty()) return reset(ECONNRESET);
    wants_to_end_ = true;
    send_more();
}

void Stream::reset(int why) {
    if (is_open() && !is_of_earlier_boot() && decide_fate_to_peer() == Fate::arrives) {
        after(draw_latency(host, remote->ip), [weak = peer_] {
            if (const auto peer = weak.lock()) peer->fail(ECONNRESET);
        });
    }
    fail(why);
}

void Stream::keep_alive() {
    // Programs set the time after they have switched this on.
    if (!std::exchange(keeps_alive_, true)) later({}, [this] { await_idle(); });
}

void Stream::set_keepalive_idle(Time idle) {
    keepalive_idle = idle;
    if (keeps_alive_ && heard && *heard + idle <= now()) send_keepalive();
}

// ---- TCP on the wire

void Stream::later(Time delay, std::function<void()> work) {
    after(delay, [this, keep = shared_from_this(), call = std::move(work)] {
        if (state_ != State::failed && !is_of_earlier_boot()) call();
    });
}

void Stream::await_idle() {
    if (is_closed || keepalive_idle >= std::chrono::hours(1)) return;
    const auto due = heard.value_or(now()) + keepalive_idle;
    if (due <= now()) send_keepalive();
    later(due > now() ? due - now() : keepalive_idle, [this] { await_idle(); });
}

// Unlike data, a probe is not retransmitted, and does not count as a sign of life at the peer.
void Stream::send_keepalive() {
    if (!is_open() || is_sending_) return;
    if (now() - heard.value_or(now()) >= patience) return fail(ETIMEDOUT);
    later(2 * draw_latency(host, remote->ip), [this] {
        const auto fate = decide_fate_to_peer();
        if (fate == Fate::reset) return fail(ECONNRESET);
        if (fate != Fate::arrives || decide_fate_from_peer() != Fate::arrives) return;
        const auto peer = peer_.lock();
        if (!peer || !peer->is_open() || peer->is_of_earlier_boot()) return fail(ECONNRESET);
        heard = now();
    });
}

Fate Stream::decide_fate_to_peer() const {
    if (is_unix) return Fate::arrives;
    const auto port = is_client_ ? remote->port : local.port;
    return decide_fate({host, local.ip, remote->ip, is_client_, port});
}

Fate Stream::decide_fate_from_peer() const {
    if (is_unix) return Fate::arrives;
    const auto* const other = find_host(host, remote->ip);
    if (other == nullptr) return Fate::dropped;
    const auto port = is_client_ ? remote->port : local.port;
    return decide_fate({*other, remote->ip, local.ip, !is_client_, port});
}

void Stream::fail(int why) {
    if (is_connecting() && !is_unix && !is_test && host.failed_connects)
        host.failed_connects->emplace(remote->ip, remote->port);
    if (std::exchange(state_, State::failed) == State::failed) return;
    error = why;
    notify();
}

std::shared_ptr<Stream> Stream::make_peer(Host& on) {
    auto peer = std::make_shared<Stream>(on);
    peer->is_unix = is_unix;
    peer->local = *remote;
    peer->remote = local;
    peer->state_ = State::open;
    peer->heard = now();
    peer->peer_ = std::static_pointer_cast<Stream>(shared_from_this());
    peer_ = peer;
    return peer;
}

void Stream::attempt_handshake() {
    auto* const server = find_host(host, remote->ip);
    auto fate = decide_fate_to_peer();
    if (fate == Fate::arrives) fate = decide_fate_from_peer();
    if (fate == Fate::dropped) {
        if (server == nullptr && is_neighbour(host.address, remote->ip) &&
            now() - trying_since_ >= arp_gives_up)
            return fail(EHOSTUNREACH);
        return later(seconds(1 << retries_), [this] {
            ++host.tcp_timeouts;
            ++retries_ > syn_retries ? fail(ETIMEDOUT) : attempt_handshake();
        });
    }
    auto* const listener = dynamic_cast<Stream*>(find_listener(*server, *remote));
    const auto way_back = draw_latency(host, remote->ip);
    if (fate == Fate::reset || listener == nullptr)
        return later(way_back, [this] { fail(ECONNREFUSED); });
    const auto peer = make_peer(*server);
    peer->is_sending_ = true;  // until this end knows of the connection
    listener->backlog.push_back(peer);
    listener->notify();
    after(way_back, [this, keep = shared_from_this(), peer] {
        peer->is_sending_ = false;
        peer->send_more();
        if (!is_connecting()) return peer->fail(ECONNRESET);
        state_ = State::open;
        retries_ = 0;
        heard = now();
        send_more();
        notify();
    });
}

// A closed stream does not wait for room, because only the segment on its way keeps it alive.
void Stream::send_more() {
    const auto peer = peer_.lock();
    const bool has_room = !peer || is_closed || peer->inbox.size() < buffer_bytes;
    if ((!outbox_.empty() && has_room) || (outbox_.empty() && wants_to_end_ && !has_sent_end_))
        probe();
}

void Stream::probe() {
    if (!is_open() || std::exchange(is_sending_, true)) return;
    trying_since_ = now();
    is_delivered_ = false;
    later(draw_latency(host, remote->ip), [this, size = outbox_.size(), has_end = wants_to_end_] {
        attempt_segment(size, has_end);
    });
}

void Stream::attempt_segment(std::size_t size, bool has_end) {
    const auto fate = decide_fate_to_peer();
    const bool is_unknown = fate == Fate::arrives && !deliver(size, has_end);
    if (fate == Fate::reset) return fail(ECONNRESET);
    if (fate == Fate::arrives && decide_fate_from_peer() == Fate::arrives) {
        if (is_unknown) return fail(ECONNRESET);
        const bool was_full = outbox_.size() >= buffer_bytes;
        outbox_.erase(0, size);
        has_sent_end_ = has_end;
        is_sending_ = false;
        retries_ = 0;
        heard = now();
        if (was_full) notify();
        return send_more();
    }
    const Time pause = std::min<Time>(milliseconds(200 << std::min(retries_, 10)), seconds(120));
    later(std::min(pause, trying_since_ + patience - now()), [this, size, has_end] {
        ++host.tcp_timeouts;
        ++retries_;
        now() >= trying_since_ + patience ? fail(ETIMEDOUT) : attempt_segment(size, has_end);
    });
}

// Returns false if the peer's kernel answers with a reset.
bool Stream::deliver(std::size_t size, bool has_end) {
    const auto peer = peer_.lock();
    if (!peer) return size == 0 && has_received_end_;  // Both ends have closed.
    if (!peer->is_open() || peer->is_of_earlier_boot() || (peer->is_closed && size > 0))
        return false;
    peer->heard = now();
    if (std::exchange(is_delivered_, true) || (size == 0 && !has_end)) return true;
    peer->inbox.append(outbox_, 0, size);
    peer->has_received_end_ = peer->has_received_end_ || has_end;
    peer->notify();
    return true;
}

}  // namespace simulation
