#pragma once
// A cluster member without files, sockets and threads: runs the driver and executes its decisions
// in order.
//
// Fed by:  Node or a simulator, with proposals, the time, completed disk operations and the
//          transport.
// Read by: Application, which receives every committed entry and changes of leadership.
// Thread:  coord.
// Holds:   term and vote are on disk before any other member can learn of them. An entry is applied
//          once and in order, even if the engine has to restart. Peers receive the log in order,
//          from memory or disk.
// Fails:   see Node::propose and Node::change_members.

#include "coord/base/metrics.hpp"
#include "coord/base/result.hpp"
#include "coord/raft/disk.hpp"
#include "coord/raft/driver.hpp"
#include "coord/raft/peer_transport.hpp"

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <random>
#include <set>
#include <string>
#include <string_view>
#include <vector>

namespace coord {

// Who leads, as far as this member knows.
struct Standing {
    Role role = Role::follower;
    Term term{};
    MemberId leader{};  // 0: no leader is known
    // True once this member has applied an entry of the leader's term. It then has everything that
    // was committed in earlier terms.
    bool is_current = false;

    bool operator==(const Standing&) const = default;
};

// The callbacks from a member. All run on the coord thread, and none from within a call to the
// member.
struct Application {
    // Delivers a committed entry and the term in which it was proposed.
    std::function<void(Index, Term, std::string_view entry)> apply;
    std::function<void(const Standing&)> standing_changed;
    // Returns why the log must refuse an entry from a peer, or "" to accept it.
    std::function<std::string_view(std::string_view entry)> refusal = {};
    // Replica::disk_space has changed, or proposals can be retried after a change of members.
    std::function<void()> disk_space_changed;
    // See StateMachine::cut_snapshot. `build` may be called on any thread; see Disk.
    std::function<Disk::Slices()> cut_snapshot;
    Disk::Build build;
    // Delivers a message from the application of another member; see PeerTransport.
    std::function<void(MemberId from, std::string_view message)> app_message = {};
    std::function<void(MemberId peer, bool connected)> link_changed = {};
    // The leader has sent entries or a heartbeat. Messages sent now travel with the reply.
    std::function<void()> heard_leader = {};
};

struct MemberChange {
    // add: as a stand-by. relocate: to another address.
    enum class Kind { add, promote, demote, relocate, remove };

    Kind kind{};
    MemberId id{};
    std::string address = {};  // for add and relocate
};

struct MemberStatus {
    Member member;
    bool connected = false;
    Index match{};         // the index up to which it has the log, on the leader; otherwise 0
    bool is_full = false;  // its disk is below the reserve; only the leader knows it of others
};

struct ReplicaOptions {
    DriverOptions driver;
    std::size_t snapshot_log_bytes = std::size_t{64} << 20U;
    std::size_t entry_bytes_max = std::size_t{4} << 20U;  // fits into a frame between peers
    std::size_t in_flight_entries_max = 4096;
    std::size_t in_flight_bytes_max = std::size_t{64} << 20U;
    std::size_t message_bytes_max = std::size_t{1}
                                    << 20U;  // of entries; a larger entry is sent alone
    std::size_t backlog_max = 64;            // messages to a peer that wait for the disk
    std::chrono::milliseconds catch_up_max{std::chrono::minutes{10}};  // before a promotion
};

struct ReplicaCounters {
    MetricSet metrics;
    Counter postponed{metrics,
                      "roster_raft_put_off_total",
                      "Messages whose entries were refused because the disk was full."};
    Counter refused{
        metrics, "roster_raft_refused_total", "Proposals refused because too many were in flight."};
    Counter snapshots{metrics, "roster_raft_snapshots_total", "Snapshots taken."};
    Counter failed_snapshots{
        metrics, "roster_raft_failed_snapshots_total", "Snapshots that could not be written."};
    Counter installs{metrics,
                     "roster_raft_installs_total",
                     "Snapshots received from another server and installed."};
    Counter failed_installs{metrics,
                            "roster_raft_failed_installs_total",
                            "Snapshots of another server that could not be fetched or used."};
    // Because of backlog_max, or because the log no longer has the entries.
    Counter backlog_dropped{metrics,
                            "roster_raft_backlog_dropped_total",
                            "Messages to peers dropped because too many waited for the disk."};
    Counter suspicions{
        metrics,
        "roster_raft_suspicions_total",
        "Times an election was started early because the link to the leader closed."};
};

class Replica {
public:
    using Time = Driver::Time;
    using Bytes = Driver::Bytes;
    struct Surroundings {
        Disk& disk;
        PeerTransport* transport;  // null: a cluster of one
        std::function<Time()> now;
        // Requests a call to end_turn() soon; at most once per turn.
        std::function<void()> wake;
        std::function<void()> settled;  // deadline() and other values may have changed
    };

    Replica(ReplicaOptions options, Surroundings surroundings, Application application);

    // `log_bytes` is the size of the log after the newest snapshot.
    void start(Restored restored, std::uint64_t log_bytes);
    void timeout();  // call it at deadline()
    void end_turn();
    void persisted(std::uint64_t sequence);

    Result<Index> propose(Bytes entry);
    bool send_app_message(MemberId to, std::string message);
    void change_members(const MemberChange& change, std::function<void(Result<void>)> done);
    // Transfers leadership to the connected voter with the longest log, preferably one with disk
    // space. Call this before stopping. Returns false if this member does not lead, or if there is
    // no such voter.
    bool hand_over();
    // Calls `done` with a snapshot that is on disk and includes everything applied so far.
    using SnapshotDone = std::function<void(Result<SnapshotMetadata>)>;
    void snapshot_now(SnapshotDone done);

    [[nodiscard]] Time deadline() const;
    [[nodiscard]] const Standing& standing() const { return standing_; }
    [[nodiscard]] Index applied() const { return delivered_; }
    [[nodiscard]] Index last() const { return driver_ ? driver_->last() : Index{0}; }
    [[nodiscard]] std::size_t in_flight() const { return in_flight_.size(); }
    [[nodiscard]] std::uint64_t bytes_since_snapshot() const { return bytes_since_snapshot_; }
    [[nodiscard]] DiskSpace disk_space() const;  // see Node::disk_space
    // True while the disk has not completed any write for five seconds.
    [[nodiscard]] bool is_disk_stuck() const;
    [[nodiscard]] std::vector<MemberStatus> members() const;
    [[nodiscard]] bool had_vote(MemberId id) const { return driver_ && driver_->had_vote(id); }
    [[nodiscard]] const ReplicaCounters& counters() const { return counters_; }

private:
    struct Proposed {
        Index index{};
        std::size_t bytes = 0;
    };
    // Messages to a peer. The first one is waiting for entries that are read from disk.
    struct Backlog {
        std::deque<Message> messages;
        std::uint64_t number = 0;
    };
    // A leader to which the link has closed.
    struct Suspicion {
        MemberId leader{};
        Term term{};
        Time at{};
        int tries = 0;
    };
    struct Install {
        SnapshotMetadata snapshot;
        std::uint64_t number = 0;
        MemberId from{};
        std::optional<Time> lost{};  // when the link was lost
        bool is_building = false;    // the file has been fetched and is being installed
    };
    struct Change {
        enum class Stage { catching_up, draining, committing };
        MemberChange wanted;
        std::function<void(Result<void>)> done;
        Stage stage{};
        Time give_up{};
        Index index{};
    };

    // replica.cpp
    std::string_view received(const Message& message);
    [[nodiscard]] std::string_view refusal_of(const AppendEntries& append) const;
    void note_disk_space_of(MemberId peer, const AppendEntriesResult& result);
    void linked(MemberId peer, bool connected);
    void execute(Effects& effects);
    void append(Append& append);
    void deliver(const Committed& committed);
    void change_role(const RoleChange& change);
    void begin_term();
    void forget_in_flight_to(Index index);
    void settle();
    void update_standing();
    [[nodiscard]] Standing present_standing() const;
    void maybe_snapshot();
    void cancel_snapshot();
    void answer_snapshots(const Result<SnapshotMetadata>& result);
    void snapshot_done(const SnapshotMetadata& taken, bool good);
    void act_on_suspicion(Time now);
    [[nodiscard]] Time leader_lost_at() const;
    void need_turn();

    // replica_peers.cpp
    void send(Message message);
    void send_pieces(const Message& message);
    void send_backlog(MemberId peer);
    void read_back(MemberId peer, std::uint64_t number, std::vector<LogEntry> entries);
    void withdraw_offer(MemberId peer);
    void begin_install(const SnapshotMetadata& snapshot);
    void fetched(std::uint64_t number, const Result<void>& result);
    void installed(std::uint64_t number, const Result<Disk::Swap>& swap);
    void give_up_install(std::string_view why);
    void restart_engine();
    void reopen();
    void reopened(LogContents contents);

    // replica_members.cpp
    [[nodiscard]] Result<std::vector<Member>> changed_members(const MemberChange& change) const;
    void advance_change();
    void finish_change(Result<void> result);
    void update_peers();
    [[nodiscard]] DiskSpace reported_space(const MemberStatus& peer) const;
    [[nodiscard]] bool has_less_space_than_majority() const;
    [[nodiscard]] bool has_less_log_than_majority() const;
    void hand_over_if_disk_fails();

    const ReplicaOptions options_;
    Disk& disk_;
    PeerTransport* const transport_;
    const std::function<Time()> now_;
    const std::function<void()> wake_;
    const std::function<void()> settled_;
    const Application application_;
    ReplicaCounters counters_;
    std::minstd_rand random_;

    std::unique_ptr<Driver> driver_;  // null while the engine restarts
    Time restart_at_ = Time::max();
    Vote vote_;
    std::optional<SnapshotMetadata> snapshot_;  // the newest one on disk
    Role role_ = Role::follower;
    Standing standing_;
    std::optional<Standing> reported_;  // the last one that the application knows
    Index delivered_{};
    Term delivered_term_{};
    std::deque<Proposed> in_flight_;
    std::size_t in_flight_bytes_ = 0;
    std::uint64_t sequence_ = 0;         // of the last append
    std::optional<Time> syncing_since_;  // An append waits for the disk, and none has completed.
    std::uint64_t bytes_since_snapshot_ = 0;
    bool taking_snapshot_ = false;
    std::vector<SnapshotDone> snapshots_wanted_;   // for the next snapshot
    std::vector<SnapshotDone> snapshots_awaited_;  // for the snapshot in progress
    int depth_ = 0;                                // of nested calls to execute()
    bool announce_ = false;  // the peers have not been told of the latest commit
    bool woken_ = false;
    bool refused_during_change_ = false;
    Time heard_leader_{};
    std::optional<Suspicion> suspicion_;
    std::optional<Install> install_;
    std::uint64_t numbers_ = 0;  // identifies backlogs and installs, to recognise late completions
    std::map<MemberId, DiskSpace> full_peers_;  // those that reported less than plenty
    std::optional<Time> hand_over_at_;          // for a disk that is full or stuck
    std::map<MemberId, Backlog> backlogs_;
    std::map<MemberId, Index> offered_;  // snapshots offered to each member over its current link
    std::optional<Change> change_;
    std::vector<Member> peers_;  // as last passed to the transport
};

}  // namespace coord
