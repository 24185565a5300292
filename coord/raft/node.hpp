#pragma once
// A member of the Raft cluster. It accepts opaque entries, and delivers the same committed entries
// on every member.
//
// Fed by:  Server, which proposes entries; the log and snapshot threads, with completions.
// Read by: Server, through the Application's callbacks.
// Thread:  coord, for all calls and callbacks: the thread that runs `io`.
// Holds:   an entry is applied exactly once, in order, and only after a majority has it on disk.
// Fails:   the constructor and start() throw std::runtime_error with one line that tells the
//          operator what to do (directory in use, damaged log or snapshot). A failed write of term,
//          vote or entries ends the process.

#include "coord/base/file.hpp"
#include "coord/base/metrics.hpp"
#include "coord/base/result.hpp"
#include "coord/raft/cluster_identity.hpp"
#include "coord/raft/replica.hpp"

#include <boost/asio/io_context.hpp>

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <filesystem>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace coord {

struct NodeOptions {
    std::filesystem::path data_dir;  // contains raft/log, raft/snapshots, raft/meta, raft/lock
    std::string address = "local";   // this member's address for others
    // The links to the peers, which must outlive the node. Null: a cluster of one. With links, an
    // empty data directory waits for a cluster to add this member.
    PeerTransport* transport = nullptr;
    std::chrono::milliseconds heartbeat{50};
    std::chrono::milliseconds election_timeout{300};
    std::size_t segment_bytes = std::size_t{8} << 20U;
    std::size_t snapshot_log_bytes = std::size_t{64} << 20U;  // take a snapshot after this much log
    std::size_t snapshot_slice = 2000;                        // znodes per slice, about 1 ms
    std::size_t trailing_entries = 20'000;                    // kept for members that lag behind
    std::size_t memory_bytes = std::size_t{8} << 20U;         // of these, kept in memory
    std::uint64_t reserve_bytes = std::uint64_t{32} << 20U;  // free disk space; below it, no writes
    std::size_t entry_bytes_max = std::size_t{4} << 20U;     // fits into a frame between peers
    std::size_t in_flight_entries_max = 4096;
    std::size_t in_flight_bytes_max = std::size_t{64} << 20U;
};

class Node {
public:
    Node(boost::asio::io_context& io, NodeOptions options, Application application);
    ~Node();
    Node(const Node&) = delete;
    Node& operator=(const Node&) = delete;

    // The cluster of this member. If it is nullopt, call set_cluster() before start(), which writes
    // it to disk.
    [[nodiscard]] const std::optional<ClusterIdentity>& cluster() const;
    void set_cluster(const ClusterIdentity& identity);

    // Restores the newest snapshot by calling Application::build, then starts. Without a transport,
    // the first start creates a cluster of one. All other callbacks come later, from `io`.
    void start();
    // Syncs pending writes and releases the directory. No callback runs after it returns.
    void stop();

    // Returns the entry's index, which apply() will report. Fails: std::errc::not_connected if this
    // member is not the leader, no_buffer_space if too much is in flight, message_size if the entry
    // exceeds entry_bytes_max.
    Result<Index> propose(std::shared_ptr<const std::string> entry);
    Result<Index> propose(std::string entry);
    // Like PeerTransport's. Returns false without a transport.
    bool send_app_message(MemberId to, std::string message);

    // Call this on the leader. `done` is called once, possibly before this returns. Fails:
    // std::errc::not_connected if this member does not lead, device_or_resource_busy during another
    // change, file_exists, no_such_device_or_address, operation_not_permitted (the last voter),
    // timed_out (the member does not catch up), connection_aborted (leadership was lost: outcome
    // unknown).
    void change_members(const MemberChange& change, std::function<void(Result<void>)> done);
    [[nodiscard]] std::vector<MemberStatus> members() const;
    // See Driver::had_vote.
    [[nodiscard]] bool had_vote(MemberId id) const;
    bool hand_over();  // see Replica::hand_over
    // Calls `done` with an open file that contains everything applied so far. Takes a new snapshot
    // unless the newest is up to date. Fails: std::errc::io_error, resource_unavailable_try_again.
    struct SavedSnapshot {
        SnapshotMetadata metadata;
        std::shared_ptr<const File> file;
    };
    void save_snapshot(std::function<void(Result<SavedSnapshot>)> done);

    // The free space on this member's disk and, on the leader, on the disks of a majority. Unless
    // it is `plenty`, propose only what cannot wait. Application::disk_space_changed reports
    // changes.
    [[nodiscard]] DiskSpace disk_space() const;
    // The node looks at its disk when events wake it. An idle cluster of one has none, so call this
    // now and then.
    void check_disk_space();

    [[nodiscard]] bool is_disk_stuck() const;  // see Replica

    // The number of proposed entries that are not applied yet.
    [[nodiscard]] std::size_t in_flight() const;
    [[nodiscard]] const Standing& standing() const;
    [[nodiscard]] Role role() const { return standing().role; }
    [[nodiscard]] Term term() const { return standing().term; }
    [[nodiscard]] MemberId id() const;
    [[nodiscard]] Index applied() const;
    [[nodiscard]] Index last() const;
    // Call this on any thread.
    [[nodiscard]] std::vector<Metric> metrics() const;

private:
    struct Parts;
    std::unique_ptr<Parts> parts_;
};

}  // namespace coord
