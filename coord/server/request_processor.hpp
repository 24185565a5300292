#pragma once
// Executes the clients' requests and keeps the replies in order.
//
// Fed by:  Connection, one frame at a time; the raft Node, one committed entry at a time; timers.
// Read by: Connection, which sends Conversation::out; the four-letter words.
// Thread:  coord. No socket, no clock: frames, entries and times are arguments.
// Holds:   on each connection, replies are sent in the order of the requests. A read waits only for
//          earlier writes of its own connection. An event is sent before any reply that reflects
//          it. A write is answered after it has been applied here, and is durable by then. If the
//          leader changes, writes in flight are sent to the new one and applied once.
// Fails:   if there is no leader for too long, the outcome of writes in flight is unknown, and
//          their connections are closed.

#include "coord/base/fault.hpp"
#include "coord/proto/jute.hpp"
#include "coord/raft/node.hpp"
#include "coord/server/change_log.hpp"
#include "coord/server/conversation.hpp"
#include "coord/server/feed_table.hpp"
#include "coord/server/four_letter_words.hpp"
#include "coord/server/server_counters.hpp"
#include "coord/server/server_message.hpp"
#include "coord/server/server_options.hpp"
#include "coord/server/session_tracker.hpp"
#include "coord/server/watch_table.hpp"
#include "coord/server/write_queue.hpp"
#include "coord/tree/state_machine.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <unordered_map>
#include <unordered_set>
#include <vector>

namespace coord {

class RequestProcessor {
public:
    using Time = SessionTracker::Time;

    struct Surroundings {
        WriteQueue::Send send;                              // sends an entry to the leader
        std::function<bool(const Touches& touches)> touch;  // sends a report to the leader
        // Requests a call to end_turn() soon; at most once per turn.
        std::function<void()> wake;
        fan_out::Lanes lanes = {};
    };

    RequestProcessor(const ServerOptions& options,
                     ServerCounters& counters,
                     Surroundings surroundings);

    // Must be called first: sets this member's id.
    void set_member(MemberId self);

    // Call this when any bytes arrive from a client: they keep its session alive.
    void heard(Conversation& from, Time now);
    // Call this regularly for a client whose requests wait for their turn, and its pings behind them.
    void keep_waiting(Conversation& client, Time now);
    // Takes one frame. Call it only if listens_to() returns true.
    void take(Conversation& from, std::string_view frame);
    // Returns true if another frame may be read from this client. Ask again whenever end_turn()
    // returns it.
    [[nodiscard]] bool listens_to(const Conversation& conversation) const;
    [[nodiscard]] bool is_overloaded() const;
    // Returns how long to wait before the next long request, so that unread output stays below its
    // limit when the network is slower than this server.
    [[nodiscard]] std::chrono::microseconds pause_for_readers() const;
    // Call this when the socket has been closed.
    void forget(Conversation& gone);

    void apply(Term term, std::string_view entry, Time now);
    void standing_changed(const Standing& standing, Time now);
    // Keeps sessions of clients on other servers alive. Called on the leader with the followers'
    // reports.
    void touched(MemberId from, const std::vector<SessionId>& sessions, Time now);
    // Call this for a new link to the leader. It retransmits everything in flight, because the old
    // link may have lost some of it.
    void leader_linked();
    // Call this regularly. It closes clients that have waited too long for a leader, reports live
    // sessions to the leader, and retransmits entries that have been in flight for long.
    void tick(Time now);
    // Call it before tick(), if that comes so much too late, or if clients have waited long for this
    // server. That time then counts against no session.
    void note_behind(Time::duration delay) { delay_ = std::max(delay_, delay); }
    // Sets how much disk space there is for clients' writes. See write_need.hpp.
    void set_disk_space(DiskSpace space) {
        disk_space_ = space;
        counters_.refuses_writes.set(space != DiskSpace::plenty);
    }
    // Sets the format version of entries from now on, unless the log has a newer one already.
    void set_format(std::int32_t version);
    // Call this when the log is known to have an entry of this version.
    void found_format(std::int32_t version);
    [[nodiscard]] std::int32_t written_format() const { return written_format_; }
    [[nodiscard]] std::function<bool(std::string& out, std::size_t items)> cut_snapshot();
    // Swaps in another state and leaves the old one in `state`. The changes in between are unknown,
    // so all connections are closed.
    void swap_state(StateMachine& state, Time now);

    // Proposes to close expired sessions. Does nothing on followers.
    void expire_sessions(Time now);
    // Proposes to update the member list in the tree if it has changed. Does nothing on followers.
    // See membership.hpp.
    void publish_members(const std::string& lines, Time now);
    // Proposes to remove container and TTL znodes that are due. Does nothing on followers.
    void reap();

    // Sends this turn's writes to the log. Returns the conversations that need attention: those
    // with output, those to be closed, and those that may be read from again.
    std::vector<std::shared_ptr<Conversation>> end_turn();
    // Updates the count of unread output after some was added or sent. If the total exceeds the
    // limit, closes the connections with the most of it.
    void count_output(Conversation& of);
    // Call this when a fan-out thread returns a receipt; see fan_out::Output.
    void written(FollowerId id, std::size_t receipt);
    // Takes back an emptied output buffer for another conversation to reuse.
    void give_back(std::string buffer);

    [[nodiscard]] bool is_serving() const {
        return service_ == Service::full || service_ == Service::bridging;
    }
    [[nodiscard]] bool is_read_only() const { return service_ == Service::read_only; }
    [[nodiscard]] bool is_leading() const { return standing_.role == Role::leader; }
    [[nodiscard]] const StateMachine& state() const { return state_; }
    [[nodiscard]] const WatchTable& watches() const { return watches_; }
    [[nodiscard]] std::size_t watch_count() const {
        return watches_.watch_count() + feeds_.watch_count();
    }
    [[nodiscard]] const SessionTracker& tracker() const { return tracker_; }
    [[nodiscard]] std::size_t outstanding() const { return outstanding_; }
    [[nodiscard]] Latency latency() const;
    struct ResponseSizes {
        std::int64_t last = -1;
        std::int64_t min = -1;
        std::int64_t max = -1;
    };
    [[nodiscard]] const ResponseSizes& response_sizes() const { return response_sizes_; }
    void reset_figures() {
        latency_ = {};
        response_sizes_ = {};
    }

private:
    enum class Service {
        starting,   // not serving yet: new clients wait
        full,       // there is a leader, and all entries committed before its term are applied
        bridging,   // no leader for the moment: reads are served, writes wait
        read_only,  // no leader: only clients that accept read-only mode are served
        none,       // no leader: no client is served
    };

    void greet(Conversation& from, std::string_view frame);
    void report_returning_client(const ConnectRequest& request);
    void greet_read_only(Conversation& from, const ConnectRequest& request);
    void create_session(Conversation& from);
    void attach(Conversation& from, const ConnectRequest& request);
    void attach_here(Conversation& from, SessionId session);
    void propose_attach(Conversation& from, SessionId session);
    [[nodiscard]] PasswordHash proof_of(const Password& password, SessionId id) const;
    void attached(const Command& command, const Ticket* ticket);
    void turn_read_only(Conversation& from, std::int32_t xid, OpCode op);
    void welcome(Conversation& to);
    void turn_away(Conversation& from);

    void propose(Conversation& from,
                 std::int32_t xid,
                 OpCode op,
                 std::string_view body,
                 const Ruling& ruling = {});
    // Returns an error if there is not enough disk space or memory for the write.
    [[nodiscard]] Errc find_shortage(OpCode op, std::string_view body);
    void log_free_memory();
    void take_sync(Conversation& from, std::int32_t xid, std::string_view body);
    void take_auth(Conversation& from, std::int32_t xid, std::string_view body);
    void take_last(Conversation& from, std::int32_t xid, OpCode op, Errc verdict);
    // Answers the request at once, or queues it behind requests that wait for the log.
    void take_local(Conversation& from, Request request, std::string_view body);

    void answer(Conversation& to, const Request& request, std::string_view body);
    void answer_read(Conversation& to, const Request& request, std::string_view body);
    void answer_set_watches(Conversation& to, const Request& request, std::string_view body);
    void answer_add_watch(Conversation& to, const Request& request, std::string_view body);
    void append_missed(const Conversation& to,
                       const ChangeLog::Selection& selection,
                       Zxid seen,
                       std::string& response);
    void answer_ping(Conversation& to, const Request& request);
    void answer_follow(Conversation& to, const Request& request, std::string_view body);
    Errc follow(Conversation& who, const FollowRequest& request, std::string& response);
    Errc open_feed(Conversation& who, const FollowRequest& request);
    [[nodiscard]] bool may_have_feeds(const Conversation& who) const;
    void end_unentitled_followers();
    void pace(Conversation& from, OpCode op, std::size_t bytes);
    void resume_slowed();
    void answer_watch_query(Conversation& to, const Request& request, std::string_view body);
    void answer_who_am_i(Conversation& to, const Request& request);
    void answer_waiting(Conversation& to);
    void apply_commands(const std::vector<Command>& commands, const std::vector<Ticket>& tickets);
    void settle_sessions(const Command& command, const Outcome& outcome, const Ticket* ticket);
    void end_closed_sessions(const Outcome& outcome);
    void complete(Conversation& to, const Command& command, const Outcome& outcome);
    void complete_joining(Conversation& to, const Command& command, const Outcome& outcome);
    void complete_sync(Conversation& to);

    [[nodiscard]] bool may_watch_more(Conversation& conversation, WatchTable::Load more);
    void reply(Conversation& to,
               const Request& request,
               Zxid zxid,
               Errc error,
               std::string_view body = {});
    void note_reply(Conversation& to, const Request& request, Zxid zxid);
    void note_size(std::size_t bytes);
    void fire(const Event& event);
    [[nodiscard]] static bool may_receive(const Conversation& who, std::string_view path);
    void notify(Conversation& to, std::string_view frame);
    std::string& out_of(Conversation& to);
    void mark_dirty(Conversation& conversation);
    void wake_once();
    // Takes no more requests, and closes the connection once its output is sent.
    void end(Conversation& conversation);
    // Closes the connection at once, without sending the rest of its output.
    void cut(Conversation& conversation, Counter& reason);
    void leave(Conversation& conversation);
    void serve();
    void serve_less(Service service);
    [[nodiscard]] bool may_join() const;
    void greet_waiting();
    void abandon_writes();
    void end_all();
    void report_touches();
    [[nodiscard]] bool is_alone() const { return !options_.has_peers(); }
    [[nodiscard]] SessionId next_session_id();

    // The limit of changes_. It must be far below the largest response of clients, because it can
    // contain a single transaction.
    static constexpr std::size_t changes_bytes_max = std::size_t{8} << 20U;

    struct LatencySum {
        std::int64_t min_ms = 0;
        std::int64_t max_ms = 0;
        std::int64_t sum_ms = 0;
        std::uint64_t count = 0;
    };

    const ServerOptions& options_;
    ServerCounters& counters_;
    const Surroundings surroundings_;
    StateMachine state_;
    WatchTable watches_;
    FeedTable feeds_;
    ChangeLog changes_{changes_bytes_max};
    SessionTracker tracker_;
    std::unordered_set<SessionId> resuming_;  // whose attach command this leader has not applied
    WriteQueue writes_;
    std::unordered_map<SessionId, Conversation*> attached_;  // open conversations
    std::vector<std::shared_ptr<Conversation>> waiting_;     // clients, until this server serves
    std::vector<std::shared_ptr<Conversation>> dirty_;
    std::vector<std::string> spare_buffers_;
    std::size_t unread_bytes_ = 0;  // over all conversations
    // Conversations with more than a few KiB of unread output.
    std::unordered_set<Conversation*> unread_;
    std::string scratch_;
    Time now_;  // the time of this turn
    Service service_ = Service::starting;
    MemberId self_{};
    Standing standing_;
    std::optional<Time> leaderless_since_;
    Time reported_touches_;
    Time::duration delay_{};  // of any server since the last tick; on a follower, of itself
    std::optional<std::string> published_members_;  // the last list proposed in this term, if any
    std::vector<Command> spare_commands_;           // reused for the next entry
    Time applied_own_;  // when an entry of ours was last applied, or all were last sent
    CallerRates rates_{options_.find_rate_limit};
    std::multimap<Time, std::weak_ptr<Conversation>> slowed_;  // until then
    DiskSpace disk_space_ = DiskSpace::plenty;                 // on the disks
    bool is_full_ = false;  // it was logged that the memory for znodes is full
    Fault full_{"coord.server", "core_memory_full", Severity::problem};
    std::int32_t format_;
    std::int32_t written_format_ = 0;  // the newest in the log; 0: unknown
    bool woken_ = false;
    std::int64_t last_session_id_ = 0;
    std::size_t outstanding_ = 0;
    LatencySum latency_;
    ResponseSizes response_sizes_;
};

}  // namespace coord
