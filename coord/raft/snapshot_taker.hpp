#pragma once
// Takes a snapshot without blocking the coord thread: it produces one slice at a time, and the
// snapshot thread writes that before the next slice.
//
// Fed by:  Node, when the log has grown enough.
// Read by: Node, through its callback.
// Thread:  coord. The snapshot thread writes the file, and also keeps a spare log segment ready.
// Holds:   the coord thread handles other events between two slices.
// Fails:   a snapshot that cannot be written is cancelled and logged, and the log keeps its
//          entries.

#include "coord/base/fault.hpp"
#include "coord/base/metrics.hpp"
#include "coord/raft/snapshot_store.hpp"
#include "coord/raft/worker.hpp"

#include <boost/asio/io_context.hpp>

#include <cstddef>
#include <filesystem>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>

namespace coord {

class SnapshotTaker {
public:
    using Slices = std::function<bool(std::string& out, std::size_t items)>;

    SnapshotTaker(boost::asio::io_context& io, std::filesystem::path directory, std::size_t slice);

    // Calls `done` with true once the snapshot is the newest on disk, or with false if it failed.
    void take(const SnapshotMetadata& metadata, Slices slices, std::function<void(bool)> done);
    [[nodiscard]] bool is_taking() const { return in_progress_ != nullptr; }
    // Runs coord::prepare_spare on the snapshot thread.
    void prepare_spare(std::filesystem::path directory, std::size_t segment_bytes);
    // Cancels the snapshot in progress, if any. Its `done` is not called.
    void cancel();
    // Runs another job on the snapshot thread, between writes.
    template <class Job>
    void post(Job&& job) {
        worker_.post(std::forward<Job>(job));
    }
    // Cancels the snapshot in progress. No callback runs after this.
    void stop();

private:
    struct InProgress;

    void next_slice();
    void write(std::string chunk, bool more);
    void written(bool good, bool more);

    boost::asio::io_context& io_;
    const std::filesystem::path directory_;
    const std::size_t slice_;
    std::shared_ptr<InProgress> in_progress_;
    Fault fault_{"coord.raft", "snapshot_failing", Severity::soon};
    Worker worker_;
};

}  // namespace coord
