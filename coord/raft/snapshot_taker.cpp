#include "coord/raft/snapshot_taker.hpp"

#include "coord/base/log.hpp"
#include "coord/raft/log_store.hpp"

#include <boost/asio/post.hpp>
#include <fmt/format.h>

#include <cassert>
#include <exception>
#include <utility>

namespace coord {

struct SnapshotTaker::InProgress {
    SnapshotMetadata metadata;
    Slices slices;
    std::function<void(bool)> done;
    std::optional<SnapshotFileWriter> writer;  // used only on the snapshot thread
};

SnapshotTaker::SnapshotTaker(boost::asio::io_context& io,
                             std::filesystem::path directory,
                             std::size_t slice)
    : io_(io), directory_(std::move(directory)), slice_(slice) {}

void SnapshotTaker::take(const SnapshotMetadata& metadata,
                         Slices slices,
                         std::function<void(bool)> done) {
    assert(!in_progress_);
    in_progress_ = std::make_shared<InProgress>();
    in_progress_->metadata = metadata;
    in_progress_->slices = std::move(slices);
    in_progress_->done = std::move(done);
    next_slice();
}

void SnapshotTaker::next_slice() {
    std::string chunk;
    const bool more = in_progress_->slices(chunk, slice_);
    write(std::move(chunk), more);
}

void SnapshotTaker::write(std::string chunk, bool more) {
    worker_.post([this, current = in_progress_, chunk = std::move(chunk), more] {
        bool good = true;
        try {
            if (!current->writer) current->writer.emplace(directory_, current->metadata);
            current->writer->write(chunk);
            if (!more) current->writer->finish();
        } catch (const std::exception& failure) {
            fault_.raise(fmt::format("snapshot failed reason={}", failure.what()));
            good = false;
        }
        boost::asio::post(io_, [this, weak = std::weak_ptr(current), good, more] {
            // Null if the taker was stopped meanwhile. `this` may then be gone too.
            const auto still = weak.lock();
            if (still && still == in_progress_) written(good, more);
        });
    });
}

void SnapshotTaker::written(bool good, bool more) {
    if (good && more) return next_slice();
    const auto finished = std::exchange(in_progress_, nullptr);
    if (good) fault_.clear();
    finished->slices = nullptr;  // the state machine can discard its old images
    finished->done(good);
}

void SnapshotTaker::prepare_spare(std::filesystem::path directory, std::size_t segment_bytes) {
    worker_.post([directory = std::move(directory), segment_bytes] {
        try {
            coord::prepare_spare(directory, segment_bytes);
        } catch (const std::exception& failure) {
            // Not needed yet. When it is needed, the log thread retries, and then a failure ends
            // the process.
            logger("coord.raft").warn("no spare log segment reason={}", failure.what());
        }
    });
}

void SnapshotTaker::cancel() {
    if (const auto cancelled = std::exchange(in_progress_, nullptr)) cancelled->slices = nullptr;
}

void SnapshotTaker::stop() {
    worker_.stop();
    in_progress_.reset();
}

}  // namespace coord
