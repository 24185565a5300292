#include "coord/client/client_session.hpp"

#include "coord/base/log.hpp"
#include "coord/client/client_session_link.hpp"
#include "coord/proto/error.hpp"
#include "coord/proto/jute.hpp"

#include <boost/asio/post.hpp>

#include <algorithm>
#include <cassert>
#include <limits>
#include <stdexcept>

namespace coord {
namespace {

namespace asio = boost::asio;

constexpr std::chrono::milliseconds ping_interval_min{100};

ConnectString parsed(const std::string& connect) {
    auto parsed = parse_connect_string(connect);
    if (!parsed) throw std::invalid_argument("not a connection string: \"" + connect + "\"");
    return *parsed;
}

// Returns the event that a recursive watch would have sent.
std::optional<EventType> event_type_of(const FeedChange& change) {
    if (change.kind == FeedChange::Kind::removed) return EventType::node_deleted;
    if (change.kind != FeedChange::Kind::put) return std::nullopt;
    const bool is_new = change.stat.czxid == change.stat.mzxid;
    return is_new ? EventType::node_created : EventType::node_data_changed;
}

}  // namespace

ClientSession::ClientSession(asio::io_context& io, ClientOptions options, std::uint64_t seed)
    : io_(io),
      options_(std::move(options)),
      chroot_(parsed(options_.connect).chroot),
      first_host_(parsed(options_.connect).hosts.front()),
      hosts_(parsed(options_.connect).hosts, seed),
      backoff_(reconnect_pause_min, reconnect_pause_max),
      random_(seed),
      timeout_(options_.session_timeout),
      watchdog_(io),
      waiting_timer_(io),
      pause_(io) {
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
    if (Errc{header.error} != Errc::unimplemented) return;
    // Each new connection raises it again, until the servers are upgraded.
    old_server_.raise("this ZooKeeper ensemble is too old: upgrade its servers to 3.6 or newer",
                      std::chrono::minutes(1));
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

void ClientSession::watch_kernel_of_server() {
    if (is_dialled_ || options_.kernel_silence_max.count() == 0) return;
    const auto socket = [weak = std::weak_ptr(link_)] {
        const auto link = weak.lock();
        return link ? link->socket.native_handle() : -1;
    };
    keepalive_.add(socket, std::bind_front(&ClientSession::take_silence, this));
}

// The connection alone says too little if packets get lost: a kernel answers two keepalive probes a
// second at most, and retransmits data after growing pauses.
void ClientSession::take_silence(const Keepalive& now) {
    constexpr int knocks_min = 5;
    if (now.silence.count() == 0 || !hosts_.has_another()) return;
    if (now.event == Keepalive::Event::fell_silent) link_->unanswered_knocks = 0;
    if (link_->unanswered_knocks++ >= knocks_min && now.silence >= options_.kernel_silence_max)
        return leave_if_silent({});
    spawn(io_, "knock", [self = shared_from_this(), link = link_]() -> Task<void> {
        Error closed;
        const auto server = link->socket.remote_endpoint(closed);
        if (!closed && co_await self->options_.knock(server)) link->unanswered_knocks = 0;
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
