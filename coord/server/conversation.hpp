#pragma once
// The core's state for one client connection: its identity, pending requests and output.
//
// Fed by:  RequestProcessor, for every frame from its Connection and every applied command.
// Read by: Connection, which sends `out`; the four-letter words.
// Thread:  coord. Contains no socket.
// Holds:   replies are sent in the order of the requests. The first pending request is always one
//          that goes through the log. Later requests wait for it.

#include "coord/base/client_rights.hpp"
#include "coord/proto/records.hpp"
#include "coord/proto/requests.hpp"
#include "coord/server/caller_rates.hpp"
#include "coord/server/fan_out_orders.hpp"
#include "coord/tree/state_machine.hpp"

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace coord {

// A request that has been read but not yet answered.
struct Request {
    std::int32_t xid = 0;
    OpCode op{};
    // If true, answered when its log entry is applied; otherwise when it is first in the queue.
    bool proposed = false;
    Errc verdict{};    // set if the result was known when the request was read
    std::string body;  // empty if proposed
    std::chrono::steady_clock::time_point since;
};

// A FIFO queue. An empty std::deque takes half a KiB, too much for each idle client.
class RequestQueue {
public:
    [[nodiscard]] bool empty() const { return first_ == requests_.size(); }
    [[nodiscard]] std::size_t size() const { return requests_.size() - first_; }
    [[nodiscard]] Request& front() { return requests_[first_]; }
    void push(Request request) { requests_.push_back(std::move(request)); }
    void pop() {
        requests_[first_++].body = {};
        if (empty()) {
            clear();
        } else if (first_ >= 64 && first_ * 2 >= requests_.size()) {
            requests_.erase(requests_.begin(),
                            requests_.begin() + static_cast<std::ptrdiff_t>(first_));
            first_ = 0;
        }
    }
    void clear() {
        if (requests_.capacity() > 16) requests_ = {};
        requests_.clear();
        first_ = 0;
    }

private:
    std::vector<Request> requests_;
    std::size_t first_ = 0;
};

// For the four-letter words `stat` and `cons`.
struct ConversationFigures {
    std::uint64_t received = 0;  // frames
    std::uint64_t sent = 0;
    std::int64_t established_ms = 0;  // since 1970
    OpCode last_op{};
    std::int32_t last_xid = 0;
    Zxid last_zxid{};
    std::chrono::steady_clock::time_point last_response;
    std::int64_t latency_last_ms = 0;
    std::int64_t latency_min_ms = 0;
    std::int64_t latency_max_ms = 0;
    std::int64_t latency_sum_ms = 0;
    std::uint64_t replies = 0;
};

// A follower's output that its fan-out thread has not confirmed as written.
struct PassedOutput {
    std::size_t receipts = 0;         // that have been asked for, and not returned
    std::size_t bytes = 0;            // that they are for
    std::size_t uncounted_bytes = 0;  // passed since the last one was asked for
};

enum class Phase : std::uint8_t {
    greeting,  // waiting for the ConnectRequest
    joining,   // the session is being created, or this server is not serving yet
    open,
    ending,  // closed once `out` is sent
    gone,    // the socket is closed
};

struct Conversation : std::enable_shared_from_this<Conversation> {
    Phase phase = Phase::greeting;
    bool input_closed = false;     // no more requests are accepted; the last reply is pending
    bool dirty = false;            // listed for the end of the turn
    std::string address;           // "127.0.0.1:39190"
    std::string account;           // the host or user whose connection limit it counts towards
    std::string out;               // frames to send at the end of the turn
    std::size_t unread_bytes = 0;  // unsent_bytes() when RequestProcessor last counted it
    bool is_cut = false;           // closed without sending the rest of its output
    RequestQueue requests;
    // Reused for each write. `session` and `ids` are always the client's.
    Command command;
    ClientRights rights;
    std::shared_ptr<CallerRate> rate;  // of its account, from its first request on
    bool is_slowed = false;            // by its rate limit
    std::string greeting;           // a ConnectRequest that arrived before this server was serving
    std::optional<bool> read_only;  // as in the ConnectRequest; echoed in the response
    bool has_no_session = false;    // served read-only, under an id that only this server knows
    bool touched = false;           // something was received since the last report to the leader
    std::chrono::milliseconds timeout{};
    Password password{};  // of its session
    ConversationFigures figures;
    bool has_feeds = false;  // agreed on in the handshake
    FollowerId follower{};   // from its first feed on; then a fan-out thread sends `out`
    PassedOutput passed;

    [[nodiscard]] bool is_follower() const { return follower != FollowerId{}; }
    [[nodiscard]] std::size_t unsent_bytes() const { return out.size() + passed.bytes; }
    // Called once, when it becomes a follower. Leaves in `out` only what has not been sent.
    [[nodiscard]] virtual std::shared_ptr<Outlet> lend_outlet() { return nullptr; }

    Conversation() = default;
    Conversation(const Conversation&) = delete;
    Conversation& operator=(const Conversation&) = delete;
    virtual ~Conversation() = default;
};

}  // namespace coord
