#pragma once
// Makes Raft's decisions without executing them: takes events and the time, and returns Effects to
// execute.
//
// Fed by:  Node, with proposals, completed writes, messages and timeouts.
// Read by: Node, which executes the Effects; the simulator, which does so on simulated disks.
// Thread:  coord. No file, no socket, no clock.
// Holds:   an entry is committed, in index order, once a majority has reported it on disk. Only
//          entries that are both applied and on disk are dropped from memory.
// Fails:   propose() returns std::errc::not_connected unless this member leads. receive() refuses a
//          message that violates the protocol. If the engine reports an error, the process ends.

#include "coord/base/result.hpp"
#include "coord/raft/configuration.hpp"
#include "coord/raft/election_timeout.hpp"
#include "coord/raft/entry.hpp"
#include "coord/raft/message.hpp"

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <vector>

struct Bridge;
struct BridgeUpdate;

namespace coord {

enum class Role { follower, candidate, leader };

struct Vote {
    Term term{};
    MemberId voted_for{};

    bool operator==(const Vote&) const = default;
};

// Entries to write. They replace everything in the log from `first` on.
struct Append {
    std::uint64_t sequence = 0;  // pass it to Driver::persisted()
    Index first{};
    Term previous_term{};  // of the entry before `first`; 0 if there is none
    std::vector<LogEntry> entries;
};

struct Committed {
    Index index{};
    LogEntry entry;
};

struct RoleChange {
    Role role{};
    Term term{};
};

// Execute these in the order of declaration. The vote must be on disk before anything else happens.
struct Effects {
    std::optional<Vote> vote;
    std::vector<Append> appends;
    std::vector<Message> messages;
    std::optional<SnapshotMetadata> install;  // fetch it, then call Driver::installed()
    std::vector<Committed> committed;
    std::vector<RoleChange> roles;
};

struct DriverOptions {
    MemberId id{};
    std::string address;
    std::chrono::milliseconds heartbeat{50};
    std::chrono::milliseconds election_timeout{300};  // see also ElectionTimeout
    std::chrono::milliseconds install_timeout{std::chrono::minutes{10}};
    unsigned in_flight_max = 256;  // unanswered messages to one peer
    unsigned seed = 0;
    std::size_t trailing_entries = 20'000;  // kept after a snapshot for members that lag behind
    std::size_t memory_bytes = std::size_t{8} << 20U;  // of these, kept in memory
};

// The state on disk at a start. The bytes of entries that the snapshot includes may be missing.
struct Restored {
    Vote vote;
    std::optional<SnapshotMetadata> snapshot;
    Index first{1};  // of `entries`; at most one after the snapshot's
    std::vector<LogEntry> entries;
    std::uint64_t sequence = 0;  // of the previous driver's last append
};

class Driver {
public:
    using Time = std::chrono::milliseconds;  // since any fixed point in time

    explicit Driver(DriverOptions options);
    ~Driver();
    Driver(const Driver&) = delete;
    Driver& operator=(const Driver&) = delete;

    void start(Time now, Restored restored, Effects& effects);
    void timeout(Time now, Effects& effects);  // call it at deadline()
    using Bytes = std::shared_ptr<const std::string>;
    Result<Index> propose(Time now, EntryType type, Bytes bytes, Effects& effects);
    // Call this when all appends up to and including `sequence` are on disk.
    void persisted(Time now, std::uint64_t sequence, Effects& effects);
    // Returns false if the message was refused. Its sender cannot be trusted.
    bool receive(Time now, const Message& message, Effects& effects);
    // Sends the commit index to the peers at once instead of with the next heartbeat.
    void announce_commit(Time now, Effects& effects);
    // Call this when the leader seems to be gone: a voter starts an election now instead of waiting
    // for its timeout.
    void suspect(Time now, Effects& effects);
    // Call this when a peer can be reached again.
    void peer_returned();

    // Transfers leadership to the voter `member` once it has the whole log. Call this on the
    // leader. Nothing can be proposed meanwhile. If `member` does not become the leader within an
    // election timeout, this member continues to lead. Returns false if a transfer is already in
    // progress.
    bool hand_over(Time now, MemberId member, Effects& effects);

    // The metadata of a snapshot taken now; nullopt if nothing new has been applied.
    [[nodiscard]] std::optional<SnapshotMetadata> snapshot_point() const;
    // Call this when the snapshot is on disk. Returns the index up to which the log may be
    // discarded.
    Index snapshot_taken(Time now, const SnapshotMetadata& snapshot, Effects& effects);
    void installed(Time now, const SnapshotMetadata& snapshot, Effects& effects);

    [[nodiscard]] Time deadline() const;
    // Role::leader only after this member has applied everything that was in its log at its
    // election.
    [[nodiscard]] Role role() const { return role_; }
    [[nodiscard]] Term term() const;
    [[nodiscard]] MemberId leader() const;
    // True from the election on, even if part of the log is not applied yet.
    [[nodiscard]] bool is_elected() const;
    [[nodiscard]] bool is_installing() const { return installing_; }
    [[nodiscard]] Index applied() const { return applied_; }
    [[nodiscard]] Term applied_term() const { return applied_term_; }
    // On the leader, the index up to which that member has the log.
    [[nodiscard]] Index match(MemberId member) const;
    [[nodiscard]] Index last() const;
    [[nodiscard]] Index configuration_index() const;  // of the newest one, committed or not
    // According to that configuration.
    [[nodiscard]] const std::vector<Member>& members() const { return members_; }
    // All members of configurations that may turn out to be the last committed one. Accept messages
    // from all of them, because any of them may become the leader.
    [[nodiscard]] const std::vector<Member>& peers() const { return peers_; }
    // Whether it has been a voter since it was last added. After a start, only the log is known.
    [[nodiscard]] bool had_vote(MemberId id) const { return had_vote_.contains(id); }

private:
    struct Outstanding {
        std::uint64_t sequence;
        Index first;
        Index last;
    };
    struct Configuration {
        Index index{};
        std::vector<Member> members;
    };
    using Call = std::function<int(BridgeUpdate*)>;

    [[nodiscard]] std::uint64_t engine_ms(Time now);
    void time_out(Time now, Effects& effects);
    void set_engine_timeout();
    void step(std::span<const LogEntry> offered, Effects& effects, const Call& call);
    void
    take_entries(const BridgeUpdate& update, std::span<const LogEntry> offered, Effects& effects);
    void take_messages(const BridgeUpdate& update, Effects& effects);
    void take_install(const BridgeUpdate& update, Effects& effects);
    void receive_entries(Time now, const Message& message, Effects& effects);
    void learn_term(Time now, const Message& message, Effects& effects);
    void apply(Time now, Effects& effects);
    void announce_role(Effects& effects);
    void vote_for_itself(Time now, Effects& effects);
    void begin_configurations(const Restored& restored);
    void follow_configuration(Index first, std::span<const LogEntry> entries);
    void count_members();
    void drop_old_entries();
    [[nodiscard]] Term term_of(Index index) const;
    [[nodiscard]] bool has(Index index) const;

    const DriverOptions options_;
    Bridge* const bridge_;
    Time now_{};
    // Added to the engine's clock. Moving that clock forward triggers a timeout early; it never
    // moves back.
    Time ahead_{};

    std::deque<LogEntry> entries_;  // starting at first_
    Index first_{1};
    Term previous_term_{};  // of the entry before first_
    std::size_t bytes_ = 0;
    Index persisted_{};
    Index applied_{};
    Term applied_term_{};
    std::uint64_t sequence_ = 0;
    std::deque<Outstanding> outstanding_;

    std::optional<SnapshotMetadata> snapshot_;  // the newest one on disk
    bool installing_ = false;
    std::optional<Message> timeout_now_;  // It waits until the log is on disk.
    Index configuration_index_{};         // of the last committed configuration
    std::string configuration_;
    // The last configuration known to be committed, and those after it in the log.
    std::deque<Configuration> configurations_;
    std::vector<Member> members_;
    std::vector<Member> peers_;
    std::set<MemberId> had_vote_;

    ElectionTimeout election_timeout_;
    Time engine_timeout_{};  // the election timeout last set in the engine

    Role role_ = Role::follower;  // as last reported
    Index ready_{};               // a new leader reports its role once this is applied
};

}  // namespace coord
