// Connects a ClientSession, connects it again, and ends it.
#include "coord/base/log.hpp"
#include "coord/base/server_names.hpp"
#include "coord/base/tls_peer.hpp"
#include "coord/client/client_session_link.hpp"
#include "coord/client/handshake_timeout.hpp"
#include "coord/proto/error.hpp"
#include "coord/proto/jute.hpp"

#include <boost/asio/connect.hpp>
#include <boost/asio/ip/address.hpp>
#include <boost/asio/post.hpp>
#include <boost/asio/ssl/context.hpp>
#include <boost/asio/ssl/error.hpp>
#include <fmt/format.h>

#include <algorithm>
#include <openssl/ssl.h>
#include <openssl/x509.h>
#include <unistd.h>

namespace coord {
namespace {

namespace asio = boost::asio;

// If a server on this host refuses the connection, it is probably about to start, so retry often.
constexpr std::chrono::milliseconds longest_pause_local{20};
// The lost server may be dead, and the others may just be electing. This allows for one lost packet.
constexpr std::chrono::milliseconds hurried_connect_max{1300};

bool is_address(const EnsembleHost& host) {
    Error is_name;
    asio::ip::make_address(host.name, is_name);
    return !is_name;
}

std::chrono::microseconds any_up_to(std::chrono::microseconds longest, std::mt19937_64& random) {
    std::uniform_int_distribution<std::int64_t> any(0, longest.count());
    return std::chrono::microseconds(any(random));
}

}  // namespace

Task<void> ClientSession::run() {
    const auto self = shared_from_this();
    HandshakeTimeout handshake_timeout;
    std::int64_t hurried = 0;  // attempts that are left of the first round after a loss
    while (!over_) {
        const auto host = hosts_.next();
        const auto link = std::make_shared<Link>(io_, host.name, options_.frame_bytes_max);
        link_ = link;
        is_dialled_ = options_.dial && host == first_host_;
        // Each host gets an equal part of the timeout, as in Java's client.
        const auto began = Clock::now();
        const auto attempts = hosts_.attempts_per_round();
        join_by_ = began + options_.session_timeout / static_cast<int>(attempts);
        if (hurried-- > 0 && is_address(host))
            join_by_ = std::min(join_by_, began + hurried_connect_max);
        check_connection();
        ++tried_;
        attempts_.add();
        refused_locally_ = false;
        const bool accepted = co_await connect(link, host);
        join_by_ = began + handshake_timeout.get(options_.session_timeout, attempts);
        bool in = accepted;
        if (in && tls_ && !is_dialled_) in = co_await secure(link);
        if (in) in = co_await handshake(link);
        if (!accepted)
            handshake_timeout.note_unreachable();
        else if (in || Clock::now() < join_by_)
            handshake_timeout.note_answer();
        else
            handshake_timeout.note_timeout();
        if (in) co_await serve(link);
        link->close();
        if (in) lost();
        if (in && options_.kernel_silence_max.count() > 0)
            hurried = static_cast<std::int64_t>(hosts_.attempts_per_round());
        if (!over_) co_await pause();
    }
}

Task<bool> ClientSession::connect(std::shared_ptr<Link> link, EnsembleHost host) {
    Error failed;
    const auto address = asio::ip::make_address(host.name, failed);
    if (is_dialled_) {
        const auto descriptor = options_.dial();
        if (descriptor < 0) co_return false;
        // The protocol does not matter: all stream sockets are used in the same way.
        link->socket.assign(asio::ip::tcp::v4(), descriptor, failed);
        if (failed) ::close(descriptor);
    } else if (options_.connect_through) {
        if (!co_await options_.connect_through(link->socket, host)) co_return false;
        failed.clear();
    } else if (!failed) {
        const asio::ip::tcp::endpoint endpoint(address, host.port);
        std::tie(failed) = co_await link->socket.async_connect(endpoint, use_tuple);
        refused_locally_ = failed == asio::error::connection_refused && address.is_loopback();
    } else {
        const auto found = co_await find_server(host.name, host.port);
        if (!found) {
            logger("coord.client")
                .debug("unknown host host={} error={}", host.name, found.error().message());
            co_return false;
        }
        // A lookup cannot be cancelled, so check the time again.
        if (over_ || Clock::now() >= join_by_) co_return false;
        const auto [last, chosen] = co_await asio::async_connect(link->socket, *found, use_tuple);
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
        co_return false;
    }
    // This server lives, and has done the expensive part. Another would have to do it again.
    join_by_ = Clock::now() + HandshakeTimeout::longest(options_.session_timeout);
    co_return true;
}

// Logs a failure only if it differs from the last one, not with every attempt.
void ClientSession::log_tls_failure(const std::string& host, const std::string& why) {
    tls_failures_.add();
    tls_failure_.raise(fmt::format("tls handshake failed host={} why=\"{}\"", host, why));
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
    tls_failure_.clear();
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
    watch_kernel_of_server();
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
    if (Clock::now() - joined_at_ >= reconnect_pause_max) backoff_.reset();
    tried_ = hosts_.attempts_per_round();
    hosts_.lost();
    // All clients of a server lose it at once. After a long silence, there is no time to wait.
    if (Clock::now() - heard_ < timeout_ / 2)
        held_back_ = any_up_to(std::min(spread_, timeout_ / 5), random_);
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
    auto delay = backoff_.next_with_jitter(random_);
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
    keepalive_.stop();
    for (auto& request : std::exchange(in_flight_, {})) {
        fail(std::move(request.done), Errc::connection_loss);
    }
    fail_waiting(Errc::connection_loss);
    report(SessionState::closed);
}

}  // namespace coord
