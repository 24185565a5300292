#pragma once
// One session with the ensemble: its current connection, and the requests on it.
//
// Fed by:  operations of Client; bytes from the server.
// Read by: Client, Subscription.
// Thread:  the one that runs `io`. metrics() may be called from any thread.
// Holds:   requests are sent in the order of the calls, and each completes exactly once. A response
//          is handled before the next frame is read. At most `outstanding_max` requests are in
//          flight, and `waiting_max` wait.
// Fails:   if a server answers out of order or sends an invalid frame, the connection is closed.
//          client.hpp says what happens to the requests.

#include "coord/base/async.hpp"
#include "coord/base/backoff.hpp"
#include "coord/base/fault.hpp"
#include "coord/base/keepalive_watch.hpp"
#include "coord/base/metrics.hpp"
#include "coord/base/owner.hpp"
#include "coord/base/result.hpp"
#include "coord/base/tls_context.hpp"
#include "coord/client/client_options.hpp"
#include "coord/client/hosts.hpp"
#include "coord/client/reply_buffer.hpp"
#include "coord/client/watch_register.hpp"
#include "coord/proto/error.hpp"
#include "coord/proto/feed.hpp"
#include "coord/proto/requests.hpp"

#include <boost/asio/associated_executor.hpp>
#include <boost/asio/dispatch.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/steady_timer.hpp>

#include <chrono>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace coord {

struct ReplyView {
    Error error;            // from the header, or why there is no response
    std::string_view body;  // valid during the call
};

class ClientSession : public std::enable_shared_from_this<ClientSession> {
public:
    using Completion = std::function<void(const ReplyView&)>;
    using ReceiveChanges = std::function<void(std::vector<FeedChange> changes)>;

    ClientSession(boost::asio::io_context& io, ClientOptions options, std::uint64_t seed);

    void start();
    Task<void> close(std::chrono::milliseconds patience);
    void leave_if_silent(std::chrono::milliseconds silence);
    // Closes the connection at once. Pending operations fail with connection_loss.
    void abandon();
    void reload_tls() {
        if (tls_) tls_->reload();
    }
    void set_hosts(std::vector<EnsembleHost> hosts) { hosts_.replace(std::move(hosts)); }
    void rank_hosts(std::vector<EnsembleHost> hosts, std::chrono::milliseconds spread);
    bool move_to(const EnsembleHost& host);
    [[nodiscard]] std::string server() const;
    // Disables all callbacks, because their owner is being destroyed.
    void mute() { muted_ = true; }

    // Sends `body` and completes with decode(ReplyView), which is always called.
    template <class T, class Decode>
    Task<Result<T>> request(OpCode op, std::string body, Decode decode);
    void enqueue(OpCode op, std::string body, Completion done);
    // Sends a request that concerns only the present connection, if there is one. Ignores the
    // response.
    void tell(OpCode op, std::string body);

    // True while connected to a server that has agreed on feeds.
    [[nodiscard]] bool has_feeds() const { return has_feeds_ && state_ == SessionState::connected; }
    // See Client::ephemeral_room. Only our own servers agree on feeds.
    [[nodiscard]] bool is_with_apache() const {
        return joined_at_ != Clock::time_point() && !has_feeds_ && !options_.dial;
    }
    [[nodiscard]] std::size_t request_bytes_max() const { return options_.request_bytes_max; }
    [[nodiscard]] bool is_dialled() const { return is_dialled_; }
    [[nodiscard]] EntryScreen* screen() const { return options_.screen; }
    FeedId add_feed(ReceiveChanges receive);
    void remove_feed(FeedId feed) { feeds_.erase(feed); }  // not from a feed's callback
    // An empty body means that the server does not know the changes.
    [[nodiscard]] Result<std::optional<MissedChanges>> decode_missed(std::string_view body) const;
    void report_events(const std::vector<WatcherEvent>& events);

    void on_state(std::function<void(SessionState)> callback) {
        state_callbacks_.push_back(std::move(callback));
    }
    void on_event(std::function<void(const WatcherEvent&)> callback) {
        event_callbacks_.push_back(std::move(callback));
    }

    [[nodiscard]] std::string full_path(std::string_view path) const;
    [[nodiscard]] std::string client_path(std::string_view full_path) const;
    [[nodiscard]] const std::string& chroot() const { return chroot_; }
    WatchRegister& watches() { return watches_; }

    [[nodiscard]] boost::asio::io_context& io() const { return io_; }
    [[nodiscard]] SessionState state() const { return state_; }
    [[nodiscard]] SessionIdentity identity() const;
    [[nodiscard]] std::chrono::milliseconds timeout() const { return timeout_; }
    [[nodiscard]] std::chrono::steady_clock::time_point attached_after() const {
        return attached_after_;
    }
    [[nodiscard]] Zxid last_zxid() const { return last_zxid_; }
    [[nodiscard]] std::vector<Metric> metrics() const;

private:
    using Clock = std::chrono::steady_clock;

    struct Link;  // one TCP connection
    struct Request {
        OpCode op{};
        std::string body;
        Completion done;
        Clock::time_point asked;
    };
    struct InFlight {
        std::int32_t xid = 0;
        Completion done;
    };

    [[nodiscard]] std::string_view without_chroot(std::string_view full_path) const;

    // Connecting.
    Task<void> run();
    Task<bool> connect(std::shared_ptr<Link> link, EnsembleHost host);
    Task<bool> secure(std::shared_ptr<Link> link);
    Task<bool> handshake(std::shared_ptr<Link> link);
    void log_tls_failure(const std::string& host, const std::string& why);
    Task<void> serve(std::shared_ptr<Link> link);
    Task<void> pause();
    void joined(const ConnectResponse& response);
    void lost();
    void expire();
    void refused();

    // Frames.
    bool take(std::string_view frame);
    void check_server_version(const ReplyHeader& header);
    bool take_reply(const ReplyHeader& header, std::string_view body);
    void take_event(std::string_view body);
    bool take_changes(Zxid through, std::string_view body);
    void send(OpCode op, std::string_view body, std::int32_t xid);
    void send_waiting();
    void set_watches(Zxid seen);
    void flush_soon(const std::shared_ptr<Link>& link);
    void flush(const std::shared_ptr<Link>& link);

    // Time.
    void check_connection();
    void watch_kernel_of_server();
    void take_silence(const Keepalive& now);
    void time_out_waiting();

    void report(SessionState state);
    void report(const WatcherEvent& event);
    void fail(Completion done, Errc error);
    void fail_waiting(Errc error);

    Owner owner_;
    boost::asio::io_context& io_;
    ClientOptions options_;
    std::string chroot_;
    std::optional<TlsContext> tls_;
    Fault tls_failure_{"coord.client", "core_tls_failing", Severity::notice};
    EnsembleHost first_host_;  // of `connect`
    HostCycle hosts_;
    Backoff backoff_;
    std::mt19937_64 random_;
    std::size_t tried_ = 0;         // hosts tried since the last pause
    bool refused_locally_ = false;  // the last host is on loopback and refused the connection
    bool is_dialled_ = false;       // the last host
    bool is_moving_ = false;        // the connection was closed for move_to()
    std::chrono::milliseconds spread_{0};
    std::chrono::microseconds held_back_{0};  // added to the next pause

    SessionState state_ = SessionState::connecting;
    SessionIdentity identity_;  // {0}: the next handshake asks for a new session
    bool started_ = false;
    bool attached_ = false;  // the ensemble has confirmed identity_
    bool closing_ = false;   // only closeSession is still accepted
    bool over_ = false;
    bool muted_ = false;
    std::chrono::milliseconds timeout_;
    Zxid last_zxid_{};
    Fault old_server_{"coord.client", "ensemble_too_old", Severity::problem};
    WatchRegister watches_;
    bool has_feeds_ = false;  // of the last connection
    std::map<FeedId, ReceiveChanges> feeds_;
    std::int32_t feeds_added_ = 0;

    std::shared_ptr<Link> link_;
    std::int32_t next_xid_ = 1;
    std::deque<InFlight> in_flight_;
    std::deque<Request> waiting_;

    Clock::time_point joined_at_{};
    Clock::time_point attached_after_{};  // when the last connection sent its handshake
    Clock::time_point heard_{};
    Clock::time_point sent_{};
    Clock::time_point join_by_{};
    Clock::time_point refused_since_{};  // since when servers close handshakes without a response
    boost::asio::steady_timer watchdog_;
    boost::asio::steady_timer waiting_timer_;
    boost::asio::steady_timer pause_;
    // An idle agent wakes at whole seconds anyway.
    KeepaliveWatch keepalive_{io_, std::chrono::seconds(1), std::chrono::milliseconds(200)};

    // Deques, because a callback may add another one.
    std::deque<std::function<void(SessionState)>> state_callbacks_;
    std::deque<std::function<void(const WatcherEvent&)>> event_callbacks_;

    MetricSet metrics_;
    Counter attempts_{metrics_, "roster_client_connect_attempts_total", "Connections attempted."};
    Counter connects_{metrics_,
                      "roster_client_connects_total",
                      "Connections on which a session was opened or resumed."};
    Counter losses_{metrics_, "roster_client_connection_losses_total", "Connections lost."};
    Counter moves_{
        metrics_, "roster_client_moves_total", "Connections closed to move to a better server."};
    Counter expirations_{metrics_, "roster_client_expirations_total", "Sessions that expired."};
    Counter requests_{metrics_, "roster_client_requests_total", "Requests sent."};
    Counter replies_{metrics_, "roster_client_replies_total", "Responses received."};
    Counter events_{metrics_, "roster_client_events_total", "Watch events received."};
    Counter changes_{
        metrics_, "roster_client_changes_total", "Changes received with their values."};
    Counter refusals_{
        metrics_, "roster_client_refused_total", "Requests refused because too many were waiting."};
    Counter bad_frames_{
        metrics_, "roster_client_bad_frames_total", "Frames that were malformed or out of order."};
    Gauge outstanding_{metrics_, "roster_client_outstanding", "Requests waiting or in flight."};
    Counter tls_failures_;  // reported only if TLS is on
};

template <class T, class Decode>
Task<Result<T>> ClientSession::request(OpCode op, std::string body, Decode decode) {
    auto initiate = [self = shared_from_this(), op, decode = std::move(decode)](
                        auto handler, std::string sent) mutable {
        // std::function must be copyable, and the awaiting coroutine is not: share it.
        auto awaiting = std::make_shared<decltype(handler)>(std::move(handler));
        self->enqueue(op,
                      std::move(sent),
                      [awaiting, decode = std::move(decode)](const ReplyView& reply) mutable {
                          const auto executor = boost::asio::get_associated_executor(*awaiting);
                          auto resume = [awaiting, result = decode(reply)]() mutable {
                              std::move (*awaiting)(std::move(result));
                          };
                          boost::asio::dispatch(executor, std::move(resume));
                      });
    };
    return boost::asio::async_initiate<const boost::asio::use_awaitable_t<>, void(Result<T>)>(
        std::move(initiate), boost::asio::use_awaitable, std::move(body));
}

}  // namespace coord
