#include "coord/server/connection.hpp"

#include "coord/base/log.hpp"
#include "coord/proto/feed.hpp"
#include "coord/proto/jute.hpp"
#include "coord/server/credentials.hpp"

#include <boost/asio/buffer.hpp>
#include <boost/asio/error.hpp>

#include <array>
#include <cassert>
#include <utility>

namespace coord {
namespace {

namespace asio = boost::asio;
using asio::ip::tcp;

constexpr std::size_t length_bytes = 4;
constexpr std::size_t keep_input_bytes = 4096;  // an emptied input buffer larger than this is freed
constexpr std::size_t compact_after = std::size_t{1} << 20U;  // bytes sent
constexpr int drained_reads_max = 64;
// Thousands of clients may have requests at the same time. Each gets this much time per turn.
// Otherwise a write could wait for seconds, and clients would consider the server dead.
constexpr std::chrono::microseconds slice{250};

// Returns true if `bytes` starts with a request that may take as long as a slice.
bool starts_with_long_request(std::string_view bytes) {
    constexpr std::size_t op_at = 8;  // after length and xid
    if (bytes.size() < op_at) return false;
    Decoder in(bytes.substr(op_at));
    const OpCode op{in.int32()};
    const bool lists =
        op == OpCode::follow && FollowRequest::Verb{in.octet()} == FollowRequest::Verb::list;
    if (op != OpCode::multi_read && !lists) return false;
    return bytes.size() - length_bytes >= static_cast<std::uint32_t>(Decoder(bytes).int32());
}

bool would_block(const Error& error) {
    return error == asio::error::would_block || error == asio::error::try_again;
}

}  // namespace

Connection::Connection(Host& host, tcp::socket socket, std::unique_ptr<TlsChannel> tls)
    : host_(host), socket_(std::move(socket)), tls_(std::move(tls)) {}

std::shared_ptr<Connection> Connection::self() {
    return std::static_pointer_cast<Connection>(shared_from_this());
}

void Connection::start() {
    Error error;
    socket_.non_blocking(true, error);
    socket_.set_option(tcp::no_delay(true), error);
    if (tls_) host_.counters.tls_outstanding.add(1);
    set_deadline();
    await_readable();
}

void Connection::set_deadline() {
    host_.deadlines.emplace_back(std::chrono::steady_clock::now() + host_.options.handshake_timeout,
                                 self());
}

void Connection::meet_deadline() {
    if (phase == Phase::open) return;
    const bool is_shaking = tls_ && !tls_->is_established();
    drop(is_shaking ? host_.counters.tls_failures[TlsFailure::timeout]
                    : host_.counters.dropped_handshake);
}

// ---- TLS

void Connection::wait_in(TurnQueue& queue) {
    queue.waiting.push_back(self());
    if (queue.waiting.size() == 1) host_.queue_started(queue);
}

std::optional<Connection::Time> Connection::waits_since() const {
    const bool waits = phase == Phase::joining || (is_queued_ && phase != Phase::gone);
    return waits ? std::optional(queued_at_) : std::nullopt;
}

void Connection::queue_handshake() {
    is_queued_ = true;
    queued_at_ = std::chrono::steady_clock::now();
    wait_in(std::exchange(is_greeted_, true) ? host_.handshakes : host_.greetings);
}

void Connection::continue_handshake() {
    is_queued_ = false;
    if (phase == Phase::gone) return;
    switch (tls_->continue_handshake()) {
        case TlsChannel::Step::wants_read: return await_readable();
        case TlsChannel::Step::wants_write: return await_writable(&Connection::queue_handshake);
        case TlsChannel::Step::failed:
            host_.counters.tls_failures[tls_->failure()].add();
            return finish();  // The client should still receive the alert.
        case TlsChannel::Step::done: break;
    }
    host_.counters.tls_outstanding.add(-1);
    host_.counters.tls_handshakes.add();
    introduce();
    if (phase != Phase::gone) on_readable();
}

// As ZooKeeper's X509AuthenticationProvider: the subject of the client's certificate becomes its
// id.
void Connection::introduce() {
    auto peer = tls_->peer();
    if (host_.options.has_authority()) {
        const auto protocol = tls_->protocol();
        asks_to_join_ = protocol == join_protocol;
        if (asks_to_join_) return;
        if (protocol == site_protocol) return pass_on(host_.options.hosts->serve_site, {});
        key_ = peer ? peer->key : "none";
        check_admission();
        if (phase == Phase::gone) return;
        if (!peer || !host_.describes(*peer)) return drop(host_.counters.hosts_refused);
        if (protocol == http_protocol) return pass_on(host_.pass_to_http, *peer);
        peer->is_user = protocol == user_protocol;
        if (!peer->is_user) host_.agent_connected(*this, peer->common_name);
    }
    if (host_.options.find_rights)
        rights = host_.options.find_rights(socket_.native_handle(), peer ? &*peer : nullptr);
    if (!peer || peer->is_user) return;
    if (peer->subject.size() > host_.options.auth_bytes_max) {
        drop(host_.counters.auth_failures);
        return;
    }
    for (auto& id : ids_of_certificate(peer->subject, host_.options.super_subject)) {
        command.ids.push_back(std::move(id));
    }
}

// Passes the connection on to another thread.
void Connection::pass_on(const std::function<void(std::shared_ptr<EstablishedTls>)>& serve,
                         TlsPeer peer) {
    if (!serve) return close();
    Error failed;
    const int socket = socket_.release(failed);
    if (!failed) {
        serve(std::make_shared<EstablishedTls>(
            socket, tls_->release(), std::move(peer), command.ids.front().id));
    }
    close();
}

void Connection::check_admission() {
    if (!key_.empty() && !host_.admits(key_)) drop(host_.counters.hosts_refused);
}

// Passes on a host's request for a certificate. The handshake's deadline applies to the response,
// too.
void Connection::handle_join_request(std::string_view request) {
    input_closed = true;
    host_.counters.join_requests.add();
    auto reply = [weak = weak_from_this(), io = socket_.get_executor()](std::string answer) {
        asio::post(io, [weak, answer = std::move(answer)] {
            const auto asking = std::static_pointer_cast<Connection>(weak.lock());
            if (!asking || asking->phase == Phase::gone) return;
            Encoder(asking->out).buffer(answer);
            asking->phase = Phase::ending;
            asking->end_turn();
        });
    };
    const auto from = command.ids.front().id;
    host_.options.hosts->answer(std::string(request), from, std::move(reply));
}

std::size_t Connection::read_some(Error& error) {
    if (tls_) return tls_->read_some(host_.receive_buffer, error);
    return socket_.read_some(asio::buffer(host_.receive_buffer), error);
}

std::size_t Connection::write_some(Error& error) {
    if (tls_) return tls_->write_some(std::string_view(out).substr(sent_), error);
    return socket_.write_some(asio::buffer(out) + sent_, error);
}

// ---- input

// Waits until the socket is readable before reading. A pending read would need its own buffer for
// each connection, and most connections are idle.
void Connection::await_readable() {
    assert(!reading_);
    reading_ = true;
    if (tls_ && tls_->has_unread()) {
        asio::post(socket_.get_executor(), [self = self()] {
            self->reading_ = false;
            if (self->phase != Phase::gone) self->on_readable();
        });
        return;
    }
    socket_.async_wait(tcp::socket::wait_read, [self = self()](const Error& error) {
        self->reading_ = false;
        if (self->phase == Phase::gone) return;
        if (error) {
            self->close();
        } else {
            self->on_readable();
        }
    });
}

void Connection::await_writable(void (Connection::*then)()) {
    writing_ = true;
    socket_.async_wait(tcp::socket::wait_write, [self = self(), then](const Error& failed) {
        self->writing_ = false;
        if (self->phase == Phase::gone) return;
        if (failed) {
            self->close();
        } else {
            ((*self).*then)();
        }
    });
}

void Connection::on_readable() {
    if (tls_ && !tls_->is_established()) return queue_handshake();
    Error error;
    const auto size = read_some(error);
    if (error && !would_block(error)) {
        close();
        return;
    }
    if (size > 0) {
        host_.counters.bytes_received.add(size);
        host_.processor.heard(*this, std::chrono::steady_clock::now());
        consume({host_.receive_buffer.data(), size});
    }
    if (phase == Phase::gone || phase == Phase::ending || yielding_) return;
    if (host_.processor.listens_to(*this)) {
        await_readable();
    } else if (phase == Phase::open && !input_closed) {
        host_.counters.paused.add();
        if (host_.processor.is_overloaded()) host_.starved.push_back(self());
    }
}

void Connection::consume(std::string_view bytes) {
    if (!input_.empty()) {
        input_.append(bytes);
        bytes = input_;
    }
    bool has_turn = std::exchange(has_turn_, false);
    const auto until = std::chrono::steady_clock::now() + slice;
    const auto is_long = [&] { return phase == Phase::open && starts_with_long_request(bytes); };
    do {
        if (is_long() && !std::exchange(has_turn, false)) break;
        const auto rest = take_one(bytes);
        if (!rest || rest->empty()) return keep(rest.value_or(bytes));
        bytes = *rest;
    } while (std::chrono::steady_clock::now() < until);
    host_.counters.yielded.add();
    yielding_ = true;
    wait_in(is_long() ? host_.readers : host_.busy);
    keep(bytes);
}

void Connection::take_turn() {
    if (phase == Phase::gone) return;
    yielding_ = false;
    end_turn();
}

void Connection::take_long_turn() {
    has_turn_ = true;
    take_turn();
}

// `rest` points into input_ or into the shared receive buffer.
void Connection::keep(std::string_view rest) {
    if (phase == Phase::gone) return;
    if (rest.empty() || phase == Phase::ending) {
        input_.clear();
        if (input_.capacity() > keep_input_bytes) input_ = {};
    } else if (input_.empty()) {
        input_.assign(rest);
    } else {
        input_.erase(0, input_.size() - rest.size());
    }
}

std::optional<std::string_view> Connection::take_one(std::string_view bytes) {
    if (bytes.size() < length_bytes || !host_.processor.listens_to(*this)) return std::nullopt;
    const auto word = bytes.substr(0, length_bytes);
    if (phase == Phase::greeting && !asks_to_join_ && is_four_letter_word(word)) {
        const auto size = four_letter_word_bytes(word);
        if (bytes.size() >= size) answer_word(bytes.substr(0, size));
        return std::nullopt;
    }
    const auto length = Decoder(bytes).int32();
    const auto length_max = asks_to_join_ ? join_request_bytes_max : host_.options.frame_bytes_max;
    if (length < 0 || static_cast<std::size_t>(length) > length_max) {
        if (length > 0 && phase == Phase::open) tell_of_large_frame(length);
        drop(host_.counters.dropped_frame);
        return std::nullopt;
    }
    const auto end = length_bytes + static_cast<std::size_t>(length);
    if (bytes.size() < end) return std::nullopt;
    const auto frame = bytes.substr(length_bytes, end - length_bytes);
    if (asks_to_join_) {
        handle_join_request(frame);
        return std::nullopt;
    }
    host_.processor.take(*this, frame);
    return bytes.substr(end);
}

// The protocol has no error for it, so the client sees only that its connection is lost.
void Connection::tell_of_large_frame(std::int32_t length) {
    const auto now = std::chrono::steady_clock::now();
    if (now < host_.silent_on_frames_until) return;
    host_.silent_on_frames_until = now + std::chrono::seconds(10);
    logger("coord.server")
        .warn("connection closed: its request exceeds coord.limits.frame_bytes_max (ZooKeeper's "
              "jute.maxbuffer), which cannot be above 3 MiB client={} bytes={} limit={}",
              address,
              length,
              host_.options.frame_bytes_max);
}

void Connection::answer_word(std::string_view word) {
    asking_word_ = true;
    ++figures.received;
    out += host_.answer_word(*this, word);
    phase = Phase::ending;
    end_turn();
}

void Connection::drop(Counter& reason) {
    if (phase == Phase::gone) return;
    reason.add();
    close();
}

void Connection::end_turn() {
    dirty = false;
    if (phase == Phase::gone) return;
    if (is_cut) return close();
    if (is_follower()) {
        finish_if_written();
    } else if (!writing_) {
        send();
    }
    if (phase == Phase::gone) return;
    host_.processor.count_output(*this);
    if (phase != Phase::ending && unsent_bytes() - sent_ > host_.options.output_bytes_max) {
        drop(host_.counters.dropped_output);
        return;
    }
    if (phase == Phase::ending || reading_ || yielding_) return;
    if (!host_.processor.listens_to(*this)) return;
    if (!input_.empty()) consume({});
    if (phase == Phase::gone || phase == Phase::ending || reading_ || yielding_) return;
    if (host_.processor.listens_to(*this)) await_readable();
}

void Connection::send() {
    while (sent_ < out.size()) {
        Error error;
        const auto size = write_some(error);
        if (would_block(error)) {
            if (sent_ > compact_after && sent_ * 2 > out.size())
                out.erase(0, std::exchange(sent_, 0));
            if (phase == Phase::ending) set_deadline();
            await_writable(&Connection::end_turn);
            return;
        }
        if (error) {
            close();
            return;
        }
        sent_ += size;
        host_.counters.bytes_sent.add(size);
    }
    if (sent_ > 0) host_.processor.give_back(std::exchange(out, {}));
    sent_ = 0;
    if (phase == Phase::ending) finish();
}

std::shared_ptr<Outlet> Connection::lend_outlet() {
    out.erase(0, std::exchange(sent_, 0));
    outlet_ = std::make_shared<SocketOutlet>(socket_.native_handle(), tls_);
    return outlet_;
}

void Connection::finish_if_written() {
    if (phase != Phase::ending) return;
    if (passed.receipts == 0) return finish();
    set_deadline();
}

// Closing a socket with unread input sends a reset, and the client may then lose output that is
// still in flight. So read the input first.
void Connection::finish() {
    Error error;
    if (tls_) tls_->close_notify();
    socket_.shutdown(tcp::socket::shutdown_send, error);
    for (int i = 0; i < drained_reads_max && !error; ++i) {
        socket_.read_some(asio::buffer(host_.receive_buffer), error);
    }
    close();
}

void Connection::hang_up() {
    Error ignored;
    socket_.shutdown(tcp::socket::shutdown_send, ignored);
}

void Connection::close() {
    if (phase == Phase::gone) return;
    if (tls_ && !tls_->is_established()) host_.counters.tls_outstanding.add(-1);
    host_.processor.forget(*this);
    Error error;
    if (outlet_) {
        // Its number must not be reused while the fan-out thread may write to it.
        socket_.release(error);
        std::exchange(outlet_, nullptr)->own_socket();
    }
    socket_.close(error);
    host_.closed(*this);
}

}  // namespace coord
