#include "coord/client/client_session.hpp"

#include "coord/base/log.hpp"
#include "coord/base/tls_peer.hpp"
#include "coord/proto/error.hpp"
#include "coord/proto/jute.hpp"

#include <boost/asio/buffer.hpp>
#include <boost/asio/connect.hpp>
#include <boost/asio/ip/address.hpp>
#include <boost/asio/post.hpp>
#include <boost/asio/ssl/context.hpp>
#include <boost/asio/ssl/error.hpp>
#include <boost/asio/ssl/stream.hpp>
#include <boost/asio/write.hpp>
#include <fmt/format.h>

#include <algorithm>
#include <cassert>
#include <limits>
#include <openssl/ssl.h>
#include <openssl/x509.h>
#include <stdexcept>
#include <tuple>
#include <unistd.h>

namespace coord {
namespace {

namespace asio = boost::asio;

constexpr std::chrono::milliseconds first_pause{10};
constexpr std::chrono::milliseconds longest_pause{1000};
constexpr std::chrono::milliseconds ping_interval_min{100};
// If a server on this host refuses the connection, it is probably about to start, so retry often.
constexpr std::chrono::milliseconds longest_pause_local{20};

ConnectString parsed(const std::string& connect) {
    auto parsed = parse_connect_string(connect);
    if (!parsed) throw std::invalid_argument("not a connection string: \"" + connect + "\"");
    return *parsed;
}

std::string to_text(SessionId id) { return fmt::format("0x{:x}", static_cast<std::uint64_t>(id)); }

// Returns the event that a recursive watch would have sent.
std::optional<EventType> event_type_of(const FeedChange& change) {
    if (change.kind == FeedChange::Kind::removed) return EventType::node_deleted;
    if (change.kind != FeedChange::Kind::put) return std::nullopt;
    const bool is_new = change.stat.czxid == change.stat.mzxid;
    return is_new ? EventType::node_created : EventType::node_data_changed;
}

}  // namespace

struct ClientSession::Link {
    Link(asio::io_context& io, std::string name, std::size_t frame_bytes_max)
        : host(std::move(name)), socket(io), in(frame_bytes_max) {}

    // Closes the connection. Pending reads and writes fail.
    void close() {
        Error ignored;
        socket.close(ignored);
    }

    Task<std::tuple<Error, std::size_t>> read_some() {
        const auto space = in.space();
        const auto buffer = asio::buffer(space.data(), space.size());
        return tls ? tls->async_read_some(buffer, use_tuple)
                   : socket.async_read_some(buffer, use_tuple);
    }

    template <class Token>
    auto write(const std::string& bytes, Token&& token) {
        return tls ? asio::async_write(*tls, asio::buffer(bytes), std::forward<Token>(token))
                   : asio::async_write(socket, asio::buffer(bytes), std::forward<Token>(token));
    }

    const std::string host;
    asio::ip::tcp::socket socket;
    std::optional<asio::ssl::stream<asio::ip::tcp::socket&>> tls;  // over `socket`
    ReplyBuffer in;
    std::string out;      // frames of this turn of the event loop
    std::string writing;  // being written; empty if no write is in flight
    bool flush_posted = false;
};

ClientSession::ClientSession(asio::io_context& io, ClientOptions options, std::uint64_t seed)
    : io_(io),
      options_(std::move(options)),
      chroot_(parsed(options_.connect).chroot),
      hosts_(parsed(options_.connect).hosts, seed),
      backoff_(first_pause, longest_pause, seed),
      timeout_(options_.session_timeout),
      watchdog_(io),
      waiting_timer_(io),
      pause_(io),
      resolver_(io) {
    assert(options_.outstanding_max > 0);
    if (options_.resume) identity_ = *options_.resume;
    if (!options_.tls) return;
    tls_.emplace(io, "client", TlsRole::client, options_.tls->files);
    metrics_.add({MetricKind::counter,
                  "roster_client_tls_failures_total",
                  "TLS handshakes with servers that failed."},
                 [this] { return tls_failures_.value(); });
}

void ClientSession::start() {
    assert(!started_);
    started_ = true;
    spawn(io_, "coord.client", [self = shared_from_this()]() { return self->run(); });
}

SessionIdentity ClientSession::identity() const {
    return attached_ ? identity_ : SessionIdentity{};
}

std::string ClientSession::full_path(std::string_view path) const {
    if (chroot_.empty()) return std::string(path);
    return path == "/" ? chroot_ : chroot_ + std::string(path);
}

std::string ClientSession::client_path(std::string_view full_path) const {
    return std::string(without_chroot(full_path));
}

std::string_view ClientSession::without_chroot(std::string_view full_path) const {
    if (chroot_.empty() || !full_path.starts_with(chroot_)) return full_path;
    const auto below = full_path.substr(chroot_.size());
    if (below.empty()) return "/";
    // "/application" is not below "/app".
    return below.front() == '/' ? below : full_path;
}

// ---- connecting

Task<void> ClientSession::run() {
    const auto self = shared_from_this();
    while (!over_) {
        const auto host = hosts_.next();
        const auto link = std::make_shared<Link>(io_, host.name, options_.frame_bytes_max);
        link_ = link;
        // Each host gets an equal part of the timeout, as in Java's client.
        join_by_ =
            Clock::now() + options_.session_timeout / static_cast<int>(hosts_.attempts_per_round());
        check_connection();
        ++tried_;
        attempts_.add();
        refused_locally_ = false;
        bool in = co_await connect(link, host);
        if (in && tls_) in = co_await secure(link);
        if (in) in = co_await handshake(link);
        if (in) co_await serve(link);
        link->close();
        if (in) lost();
        if (!over_) co_await pause();
    }
}

Task<bool> ClientSession::connect(std::shared_ptr<Link> link, EnsembleHost host) {
    Error failed;
    const auto address = asio::ip::make_address(host.name, failed);
    if (options_.dial) {
        const auto descriptor = options_.dial();
        if (descriptor < 0) co_return false;
        // The protocol does not matter: all stream sockets are used in the same way.
        link->socket.assign(asio::ip::tcp::v4(), descriptor, failed);
        if (failed) ::close(descriptor);
    } else if (!failed) {
        const asio::ip::tcp::endpoint endpoint(address, host.port);
        std::tie(failed) = co_await link->socket.async_connect(endpoint, use_tuple);
        refused_locally_ = failed == asio::error::connection_refused && address.is_loopback();
    } else {
        const auto port = std::to_string(host.port);
        const auto [unknown, found] = co_await resolver_.async_resolve(host.name, port, use_tuple);
        if (unknown) {
            logger("coord.client")
                .debug("unknown host host={} error={}", host.name, unknown.message());
            co_return false;
        }
        // A lookup cannot be cancelled, so check the time again.
        if (over_ || Clock::now() >= join_by_) co_return false;
        const auto [last, chosen] = co_await asio::async_connect(link->socket, found, use_tuple);
        failed = last;
    }
    if (failed) {
        logger("coord.client")
            .debug("connect failed host={}:{} error={}", host.name, host.port, failed.message());
        co_return false;
    }
    Error ignored;
    link->socket.set_option(asio::ip::tcp::no_delay(true), ignored);
    co_return !over_;
}

Task<bool> ClientSession::secure(std::shared_ptr<Link> link) {
    const auto& given = options_.tls->server_name;
    const auto& name = given.empty() ? link->host : given;
    link->tls.emplace(link->socket, *tls_->current());
    auto* const session = link->tls->native_handle();
    expect_server(session, name);
    const auto [failed] =
        co_await link->tls->async_handshake(asio::ssl::stream_base::client, use_tuple);
    if (over_) co_return false;
    if (failed) {
        const auto verdict = ::SSL_get_verify_result(session);
        log_tls_failure(link->host,
                        verdict == X509_V_OK ? failed.message()
                                             : std::string("certificate refused: ") +
                                                   ::X509_verify_cert_error_string(verdict));
    }
    co_return !failed;
}

// Logs a failure only if it differs from the last one, not with every attempt.
void ClientSession::log_tls_failure(const std::string& host, const std::string& why) {
    tls_failures_.add();
    const auto failure = host + " " + why;
    if (failure == last_tls_failure_) return;
    last_tls_failure_ = failure;
    logger("coord.client").warn("tls handshake failed host={} why=\"{}\"", host, why);
}

Task<bool> ClientSession::handshake(std::shared_ptr<Link> link) {
    const auto asked = identity_;
    ConnectRequest request;
    request.last_zxid_seen = last_zxid_;
    request.timeout_ms = static_cast<std::int32_t>(options_.session_timeout.count());
    request.session = asked.id;
    request.password = std::string_view(asked.password.data(), asked.password.size());
    request.read_only = false;
    request.asks_for_feeds = options_.asks_for_feeds;
    std::string frame;
    Encoder out(frame);
    const auto begun = begin_frame(frame);
    request.encode(out);
    end_frame(frame, begun);
    const auto asked_at = Clock::now();
    const auto [unsent, sent] = co_await link->write(frame, use_tuple);
    if (unsent || over_) co_return false;

    std::optional<std::string_view> answer;
    while (!answer) {
        const auto [error, size] = co_await link->read_some();
        if (over_) co_return false;
        if (error) {
            // TLS 1.3: the server rejects our certificate only after the handshake.
            if (error.category() == asio::error::get_ssl_category()) {
                log_tls_failure(link->host, error.message());
            }
            refused();
            co_return false;
        }
        link->in.commit(size);
        auto next = link->in.next();
        if (!next) bad_frames_.add();
        if (!next) co_return false;
        answer = *next;
    }
    const auto response = ConnectResponse::decode(*answer);
    if (!response) co_return false;
    const bool fresh = asked.id == SessionId{};
    if (response->timeout_ms <= 0 || response->session == SessionId{} ||
        (!fresh && response->session != asked.id)) {
        if (!fresh) expire();
        co_return false;
    }
    attached_after_ = asked_at;
    joined(*response);
    co_return !over_;
}

void ClientSession::joined(const ConnectResponse& response) {
    const bool fresh = identity_.id == SessionId{};
    identity_ = {response.session, response.password};
    attached_ = true;
    has_feeds_ = options_.asks_for_feeds && response.has_feeds;
    timeout_ = std::chrono::milliseconds(response.timeout_ms);
    joined_at_ = heard_ = sent_ = Clock::now();
    refused_since_ = {};
    last_tls_failure_.clear();
    tried_ = 0;
    next_xid_ = 1;
    state_ = SessionState::connected;
    connects_.add();
    // A client without state callbacks connects for a few requests, and may do so every second.
    logger("coord.client")
        .log(state_callbacks_.empty() ? spdlog::level::debug : spdlog::level::info,
             "session connected session={} new={} timeout_ms={}",
             to_text(identity_.id),
             fresh,
             response.timeout_ms);
    // A new session has seen no changes yet, so the server reports every watched znode that exists.
    set_watches(fresh ? Zxid{} : last_zxid_);
    send_waiting();
    check_connection();
    report(SessionState::connected);
}

Task<void> ClientSession::serve(std::shared_ptr<Link> link) {
    while (link->socket.is_open()) {
        while (true) {
            const auto frame = link->in.next();
            if (!frame) {
                bad_frames_.add();
                logger("coord.client")
                    .warn("invalid frame length session={}", to_text(identity_.id));
                co_return;
            }
            if (!frame->has_value()) break;
            if (!take(**frame) || !link->socket.is_open()) co_return;
        }
        const auto [error, size] = co_await link->read_some();
        if (error) co_return;
        heard_ = Clock::now();
        link->in.commit(size);
    }
}

void ClientSession::lost() {
    if (std::exchange(is_moving_, false)) return;
    // If the connection lasted for a while, the ensemble works: start with short pauses again. If
    // it broke at once, this client may be the cause, so keep the longer pauses.
    if (Clock::now() - joined_at_ >= longest_pause) backoff_.reset();
    tried_ = hosts_.attempts_per_round();
    hosts_.lost();
    // All clients of a server lose it at once. After a long silence, there is no time to wait.
    if (Clock::now() - heard_ < timeout_ / 2)
        held_back_ = backoff_.any_up_to(std::min(spread_, timeout_ / 5));
    losses_.add();
    auto in_flight = std::exchange(in_flight_, {});
    outstanding_.set(waiting_.size());
    if (!over_) {
        logger("coord.client")
            .warn(
                "connection lost session={} in_flight={}", to_text(identity_.id), in_flight.size());
        state_ = SessionState::connecting;
    }
    for (auto& request : in_flight) fail(std::move(request.done), Errc::connection_loss);
    time_out_waiting();
    if (!over_) report(SessionState::connecting);
}

void ClientSession::expire() {
    logger("coord.client").warn("session expired session={}", to_text(identity_.id));
    identity_ = {};
    attached_ = false;
    last_zxid_ =
        {};  // Otherwise, an ensemble restored from a backup would refuse this client for ever.
    state_ = SessionState::expired;
    tried_ = 0;  // No pause: the server answered, only the session is gone.
    expirations_.add();
    fail_waiting(Errc::session_expired);
    report(SessionState::expired);
}

// A server closes the connection without a response if it is not serving, or if this client has
// seen a newer zxid than the server has. If all servers do that until the session must have
// expired, the ensemble has been restored from a backup. Then reset the last zxid, so that a server
// responds that the session has expired.
void ClientSession::refused() {
    const auto now = Clock::now();
    if (refused_since_ == Clock::time_point{}) refused_since_ = now;
    if (last_zxid_ == Zxid{} || now - refused_since_ < timeout_ * 4 / 3) return;
    logger("coord.client")
        .warn("no server has accepted this session for its whole timeout: resetting the last zxid "
              "session={} zxid=0x{:x}",
              to_text(identity_.id),
              static_cast<std::int64_t>(last_zxid_));
    last_zxid_ = {};
}

// Tries a round of hosts without a pause, then waits.
Task<void> ClientSession::pause() {
    if (tried_ < hosts_.attempts_per_round()) co_return;
    tried_ = 0;
    auto delay = backoff_.next();
    if (refused_locally_) delay = std::min<std::chrono::microseconds>(delay, longest_pause_local);
    pause_.expires_after(delay + std::exchange(held_back_, {}));
    co_await pause_.async_wait(use_tuple);
}

Task<void> ClientSession::close(std::chrono::milliseconds patience) {
    const auto self = shared_from_this();
    if (over_) co_return;
    if (identity_.id == SessionId{}) co_return abandon();
    closing_ = true;
    asio::steady_timer limit(io_, patience);
    limit.async_wait([self](const Error& cancelled) {
        if (!cancelled) self->abandon();
    });
    // Retry if the connection breaks, so that the session really ends.
    while (!over_) {
        auto answered = [](const ReplyView& reply) -> Result<void> {
            if (reply.error) return reply.error;
            return {};
        };
        const auto ended = co_await request<void>(OpCode::close_session, {}, answered);
        if (ended || ended.error() != Errc::connection_loss) break;
    }
    limit.cancel();
    abandon();
}

void ClientSession::abandon() {
    if (over_) return;
    over_ = true;
    state_ = SessionState::closed;
    if (link_) link_->close();
    watchdog_.cancel();
    waiting_timer_.cancel();
    pause_.cancel();
    resolver_.cancel();
    for (auto& request : std::exchange(in_flight_, {})) {
        fail(std::move(request.done), Errc::connection_loss);
    }
    fail_waiting(Errc::connection_loss);
    report(SessionState::closed);
}

// ---- frames

void ClientSession::enqueue(OpCode op, std::string body, Completion done) {
    assert(owner_.here());
    if (over_ || (closing_ && op != OpCode::close_session)) {
        return fail(std::move(done), Errc::session_expired);
    }
    if (body.size() > options_.request_bytes_max) {
        return fail(std::move(done), Errc::bad_arguments);
    }
    const bool connected = state_ == SessionState::connected;
    if (waiting_.size() >= options_.waiting_max && !closing_) {
        refusals_.add();
        return fail(std::move(done), connected ? Errc::throttled_op : Errc::connection_loss);
    }
    waiting_.push_back({op, std::move(body), std::move(done), Clock::now()});
    outstanding_.set(waiting_.size() + in_flight_.size());
    if (connected) return send_waiting();
    if (waiting_.size() == 1) time_out_waiting();
}

void ClientSession::tell(OpCode op, std::string body) {
    if (state_ == SessionState::connected) enqueue(op, std::move(body), [](const ReplyView&) {});
}

void ClientSession::send_waiting() {
    while (!waiting_.empty() && in_flight_.size() < options_.outstanding_max) {
        auto request = std::move(waiting_.front());
        waiting_.pop_front();
        // It was made for an earlier connection: this server does not know the operation.
        if (request.op == OpCode::follow && !has_feeds_) {
            fail(std::move(request.done), Errc::connection_loss);
            continue;
        }
        const auto xid = next_xid_;
        next_xid_ = xid == std::numeric_limits<std::int32_t>::max() ? 1 : xid + 1;
        send(request.op, request.body, xid);
        requests_.add();
        in_flight_.push_back({xid, std::move(request.done)});
    }
}

void ClientSession::set_watches(Zxid seen) {
    for (const auto& request : watches_.requests(seen)) {
        send(request.op, request.body, set_watches_xid);
    }
}

void ClientSession::send(OpCode op, std::string_view body, std::int32_t xid) {
    const auto& link = link_;
    Encoder out(link->out);
    const auto begun = begin_frame(link->out);
    encode(out, RequestHeader{xid, op});
    link->out += body;
    end_frame(link->out, begun);
    flush_soon(link);
}

// All requests of one turn of the event loop are sent in one write.
void ClientSession::flush_soon(const std::shared_ptr<Link>& link) {
    if (link->flush_posted || !link->writing.empty()) return;
    link->flush_posted = true;
    asio::post(io_, [self = shared_from_this(), link] {
        link->flush_posted = false;
        self->flush(link);
    });
}

void ClientSession::flush(const std::shared_ptr<Link>& link) {
    assert(link->writing.empty());
    if (link->out.empty() || !link->socket.is_open()) return;
    std::swap(link->out, link->writing);
    sent_ = Clock::now();
    link->write(link->writing, [self = shared_from_this(), link](const Error& error, std::size_t) {
        link->writing.clear();
        if (error) return link->close();
        self->flush(link);
    });
}

bool ClientSession::take(std::string_view frame) {
    Decoder in(frame);
    const auto header = decode_reply_header(in);
    if (in.failed()) {
        bad_frames_.add();
        return false;
    }
    switch (header.xid) {
        case notification_xid: take_event(in.rest()); return true;
        case changes_xid: return take_changes(header.zxid, in.rest());
        case ping_xid: return true;
        case auth_xid: return true;
        case set_watches_xid:
            if (header.error != 0)
                logger("coord.client").warn("watches refused error={}", header.error);
            return true;
        default: return take_reply(header, in.rest());
    }
}

// Before 3.6, ZooKeeper responds to addWatch with `unimplemented`, ahead of other replies, and
// closes the connection.
void ClientSession::check_server_version(const ReplyHeader& header) {
    if (Errc{header.error} != Errc::unimplemented || std::exchange(logged_old_server_, true))
        return;
    logger("coord.client")
        .error("this ZooKeeper ensemble is too old: upgrade its servers to 3.6 or newer");
}

bool ClientSession::take_reply(const ReplyHeader& header, std::string_view body) {
    check_server_version(header);
    if (in_flight_.empty() || in_flight_.front().xid != header.xid) {
        bad_frames_.add();
        logger("coord.client")
            .warn("reply out of order session={} xid={}", to_text(identity_.id), header.xid);
        return false;
    }
    const auto done = std::move(in_flight_.front().done);
    in_flight_.pop_front();
    outstanding_.set(waiting_.size() + in_flight_.size());
    replies_.add();
    if (header.zxid > last_zxid_) last_zxid_ = header.zxid;
    send_waiting();
    done(ReplyView{make_error_code(Errc{header.error}), body});
    return true;
}

void ClientSession::take_event(std::string_view body) {
    Decoder in(body);
    auto event = decode_watcher_event(in);
    if (in.failed()) return bad_frames_.add();
    events_.add();
    watches_.fired(event);
    event.path = client_path(event.path);
    report(event);
}

// ---- feeds

FeedId ClientSession::add_feed(ReceiveChanges receive) {
    const FeedId feed{++feeds_added_};
    feeds_.emplace(feed, std::move(receive));
    return feed;
}

bool ClientSession::take_changes(Zxid through, std::string_view body) {
    Decoder in(body);
    auto records = decode_feed_records(in);
    if (in.failed() || !has_feeds_) {
        bad_frames_.add();
        return false;
    }
    changes_.add(records.size());
    std::map<FeedId, std::vector<FeedChange>> of_feeds;
    for (auto& [feed, change] : records) {
        change.path = without_chroot(change.path);
        of_feeds[feed].push_back(change);
    }
    for (auto& [feed, changes] : of_feeds) {
        const auto receiver = feeds_.find(feed);
        if (receiver != feeds_.end() && !muted_) receiver->second(std::move(changes));
    }
    for (const auto& [feed, change] : records) {
        if (const auto type = event_type_of(change))
            report({*type, KeeperState::sync_connected, std::string(change.path)});
    }
    last_zxid_ = std::max(last_zxid_, through);
    return true;
}

Result<std::optional<MissedChanges>> ClientSession::decode_missed(std::string_view body) const {
    if (body.empty()) return std::optional<MissedChanges>();
    Decoder in(body);
    auto missed = MissedChanges::decode(in);
    if (in.failed()) return Errc::marshalling_error;
    for (auto& change : missed.changes) change.path = client_path(change.path);
    return std::optional(std::move(missed));
}

void ClientSession::report_events(const std::vector<WatcherEvent>& events) {
    for (const auto& event : events) report(event);
}

// ---- time

// As other ZooKeeper clients, sends something every third of the session timeout, and closes the
// connection if the server has been silent for two thirds. The last third remains to connect to
// another server.
void ClientSession::check_connection() {
    if (over_) return;
    const auto now = Clock::now();
    const bool connected = state_ == SessionState::connected;
    // Limits the rate of pings if the server has granted a very short timeout.
    const auto third = std::max(timeout_ / 3, ping_interval_min);
    auto wake = connected ? heard_ + 2 * third : join_by_;
    if (now >= wake) {
        logger("coord.client").debug("server is silent session={}", to_text(identity_.id));
        return link_->close();
    }
    if (connected) {
        if (now >= sent_ + third) {
            send(OpCode::ping, {}, ping_xid);
            sent_ = now;
        }
        wake = std::min(wake, sent_ + third);
    }
    watchdog_.expires_at(wake);
    watchdog_.async_wait([weak = weak_from_this()](const Error& cancelled) {
        const auto self = weak.lock();
        if (self && !cancelled) self->check_connection();
    });
}

void ClientSession::leave_if_silent(std::chrono::milliseconds silence) {
    if (!hosts_.has_another()) return;
    if (state_ != SessionState::connected || Clock::now() < heard_ + silence) return;
    logger("coord.client").debug("server is silent session={}", to_text(identity_.id));
    link_->close();
}

void ClientSession::rank_hosts(std::vector<EnsembleHost> hosts, std::chrono::milliseconds spread) {
    hosts_.rank(std::move(hosts));
    spread_ = spread;
}

bool ClientSession::move_to(const EnsembleHost& host) {
    if (state_ != SessionState::connected || closing_ || !in_flight_.empty()) return false;
    logger("coord.client").info("session moves session={} to={}", to_text(identity_.id), host.name);
    moves_.add();
    hosts_.move_to(host);
    is_moving_ = true;
    link_->close();
    state_ = SessionState::connecting;  // So new requests wait for the next connection.
    report(SessionState::connecting);
    return true;
}

std::string ClientSession::server() const {
    return state_ == SessionState::connected ? link_->host : std::string();
}

// Fails requests that have waited for a connection longer than the session timeout.
void ClientSession::time_out_waiting() {
    if (over_ || state_ == SessionState::connected) return;
    const auto now = Clock::now();
    while (!waiting_.empty() && waiting_.front().asked + timeout_ <= now) {
        fail(std::move(waiting_.front().done), Errc::connection_loss);
        waiting_.pop_front();
    }
    outstanding_.set(waiting_.size() + in_flight_.size());
    if (waiting_.empty()) return;
    waiting_timer_.expires_at(waiting_.front().asked + timeout_);
    waiting_timer_.async_wait([weak = weak_from_this()](const Error& cancelled) {
        const auto self = weak.lock();
        if (self && !cancelled) self->time_out_waiting();
    });
}

// ---- callbacks

void ClientSession::report(SessionState state) {
    for (std::size_t i = 0; i < state_callbacks_.size() && !muted_; ++i) state_callbacks_[i](state);
}

void ClientSession::report(const WatcherEvent& event) {
    for (std::size_t i = 0; i < event_callbacks_.size() && !muted_; ++i) event_callbacks_[i](event);
}

// Posts the call, so that the caller is already waiting, and a destroyed one is not called.
void ClientSession::fail(Completion done, Errc error) {
    asio::post(io_, [done = std::move(done), error] { done(ReplyView{error, {}}); });
}

void ClientSession::fail_waiting(Errc error) {
    for (auto& request : std::exchange(waiting_, {})) fail(std::move(request.done), error);
    outstanding_.set(in_flight_.size());
}

std::vector<Metric> ClientSession::metrics() const {
    auto metrics = metrics_.read();
    if (tls_) append(metrics, tls_->metrics("roster_client_tls"));
    return metrics;
}

}  // namespace coord
