#pragma once
// A client's socket, plain or TLS: splits the input into frames and sends the replies.
//
// Fed by:  the network; RequestProcessor, through Conversation::out.
// Read by: RequestProcessor, one frame at a time; Server, which owns it until it is closed.
// Thread:  coord. Create it as a shared_ptr: Asio's callbacks keep it alive.
// Holds:   all replies of a turn are sent together. All connections share one receive buffer, so an
//          idle connection costs little more than its socket. A follower's socket is read here, and
//          written by a fan-out thread.
// Fails:   a frame that is too long, too much unread output or a failed TLS handshake closes the
//          connection and is counted.

#include "coord/base/established_tls.hpp"
#include "coord/server/conversation.hpp"
#include "coord/server/fan_out_thread.hpp"
#include "coord/server/request_processor.hpp"
#include "coord/server/tls_channel.hpp"

#include <boost/asio/ip/tcp.hpp>

#include <cstddef>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace coord {

class Connection final : public Conversation {
public:
    using Time = RequestProcessor::Time;
    // Connections waiting for their turn. Each turn of the event loop executes one step of one of
    // them.
    struct TurnQueue {
        void (Connection::*step)();
        bool is_newest_first = false;
        std::deque<std::weak_ptr<Connection>> waiting = {};
    };
    // Shared by all connections of a server.
    struct Host {
        const ServerOptions& options;
        ServerCounters& counters;
        RequestProcessor& processor;
        std::function<std::string(const Connection& asking, std::string_view word)> answer_word;
        std::function<void(Connection&)> closed;
        // Returns true if clients with this key may connect.
        std::function<bool(const std::string& key)> admits;
        // Returns true if the certificate is for the host that was admitted with its key.
        std::function<bool(const TlsPeer& peer)> describes;
        std::function<void(std::shared_ptr<EstablishedTls>)> pass_to_http;
        // Gets each connection of an admitted host's agent, with the name in its certificate.
        std::function<void(Connection& agent, std::string name)> agent_connected;
        // Called when a queue gets its first connection.
        std::function<void(TurnQueue& queue)> queue_started;
        std::vector<char> receive_buffer = std::vector<char>(std::size_t{256} << 10U);
        std::vector<std::weak_ptr<Connection>> starved = {};  // not read while overloaded
        // Each new connection is closed at this time unless it has an open session.
        std::deque<std::pair<Time, std::weak_ptr<Connection>>> deadlines = {};
        // Expensive work is done in steps, so that other connections do not have to wait: TLS
        // handshakes, long requests, and many short ones. Those have a queue of their own, so that a
        // busy writer does not wait for thousands of readers.
        // Clients give a handshake up after seconds. If thousands were greeted in their order, each
        // would have left just before its turn.
        TurnQueue greetings = {&Connection::continue_handshake, true};
        TurnQueue handshakes = {&Connection::continue_handshake};
        TurnQueue readers = {&Connection::take_long_turn};
        TurnQueue busy = {&Connection::take_turn};
        std::size_t turns_without_greeting = 0;
        std::chrono::steady_clock::time_point silent_on_frames_until = {};  // in the log
    };

    // `tls` is null for a plain connection.
    Connection(Host& host,
               boost::asio::ip::tcp::socket socket,
               std::unique_ptr<TlsChannel> tls = nullptr);

    void start();
    void hang_up();  // Tells the client of the end, long before close() perhaps.
    // Sends pending output. Then closes the connection if it is ending, or resumes reading if that
    // is allowed.
    void end_turn();
    void close();
    // Closes the connection if it still has no open session. Called at its deadline.
    void meet_deadline();
    // Continues the TLS handshake.
    void continue_handshake();
    // Continues with the requests that it has left for this turn.
    void take_turn();
    void take_long_turn();  // the same, with one long request

    // Closes the connection if its host is no longer admitted.
    void check_admission();
    [[nodiscard]] std::shared_ptr<Outlet> lend_outlet() override;
    [[nodiscard]] std::shared_ptr<Connection> self();
    [[nodiscard]] int descriptor() { return socket_.native_handle(); }  // -1 after close()
    // Since when it has waited for this server to continue its handshake, or to give it a session.
    [[nodiscard]] std::optional<Time> waits_since() const;

private:
    void await_readable();
    void on_readable();
    void await_writable(void (Connection::*then)());
    void wait_in(TurnQueue& queue);
    void queue_handshake();
    void introduce();
    void handle_join_request(std::string_view request);
    void pass_on(const std::function<void(std::shared_ptr<EstablishedTls>)>& serve, TlsPeer peer);
    std::size_t read_some(Error& error);
    std::size_t write_some(Error& error);
    void consume(std::string_view bytes);
    // Takes one frame or four-letter word off `bytes` and returns the rest; nullopt if none can be
    // taken now.
    [[nodiscard]] std::optional<std::string_view> take_one(std::string_view bytes);
    void keep(std::string_view rest);
    void tell_of_large_frame(std::int32_t length);
    void answer_word(std::string_view word);
    void drop(Counter& reason);
    void set_deadline();
    void send();
    void finish_if_written();
    void finish();

    Host& host_;
    boost::asio::ip::tcp::socket socket_;
    std::shared_ptr<TlsChannel> tls_;
    std::shared_ptr<SocketOutlet> outlet_;  // of a follower
    std::string input_;                     // an incomplete frame, or frames that must wait
    std::size_t sent_ = 0;                  // of `out`
    bool reading_ = false;                  // waiting until the socket is readable
    bool writing_ = false;                  // waiting until the socket is writable
    bool yielding_ = false;                 // waiting in Host::readers or Host::busy
    bool has_turn_ = false;
    bool is_greeted_ = false;  // Its handshake has begun.
    bool is_queued_ = false;   // in Host::greetings or Host::handshakes
    Time queued_at_ = std::chrono::steady_clock::now();
    bool asking_word_ = false;
    bool asks_to_join_ = false;
    std::string key_;  // of its certificate, if hosts must be admitted
};

}  // namespace coord
