#include "coord/raft/node.hpp"

#include "coord/base/log.hpp"
#include "coord/raft/data_directory.hpp"
#include "coord/raft/disk_space_monitor.hpp"
#include "coord/raft/fatal.hpp"
#include "coord/raft/log_writer.hpp"
#include "coord/raft/snapshot_taker.hpp"
#include "coord/raft/wakeup.hpp"

#include <boost/asio/post.hpp>
#include <boost/asio/steady_timer.hpp>

#include <atomic>
#include <cassert>
#include <exception>
#include <optional>
#include <random>
#include <stdexcept>
#include <utility>

namespace coord {

namespace {

namespace asio = boost::asio;
namespace errc = boost::system::errc;

Driver::Time now() {
    const auto since = std::chrono::steady_clock::now().time_since_epoch();
    return std::chrono::duration_cast<Driver::Time>(since);
}

// The free space is checked at the first event after this time, which is every second heartbeat,
// and after this much log.
constexpr std::chrono::milliseconds disk_space_interval{150};
constexpr std::uint64_t disk_space_bytes = std::uint64_t{64} << 10U;

struct NodeGauges {
    MetricSet metrics;
    Gauge is_leader{metrics, "roster_raft_leader", "1 if this server is the leader."};
    Gauge term{metrics, "roster_raft_term", "Current Raft term."};
    Gauge applied{metrics, "roster_raft_applied_index", "Index of the last entry applied."};
    Gauge in_flight{
        metrics, "roster_raft_in_flight", "Entries proposed by this server, not yet applied."};
    Gauge log_bytes{metrics, "roster_raft_log_bytes", "Bytes of log not yet in a snapshot."};
};

[[noreturn]] void cannot_restore(const DataDirectory& directory, Index index, const Error& error) {
    throw std::runtime_error("the snapshot of entry " + std::to_string(number(index)) + " in " +
                             directory.snapshots_path().string() +
                             " cannot be restored: " + error.message() +
                             ". Nothing was changed. Run the version that wrote it, or "
                             "restore the data directory from a backup");
}

// Call this only for a file that was fetched completely.
Result<Disk::Swap> build_from(const std::filesystem::path& file,
                              const SnapshotMetadata& wanted,
                              const Disk::Build& build) {
    try {
        SnapshotFileReader reader(file);
        const auto& found = reader.metadata();
        if (found.index != wanted.index || found.term != wanted.term) {
            return make_error_code(errc::bad_message);
        }
        return build([&](std::string& chunk) { return reader.next(chunk); });
    } catch (const std::exception& failure) {
        logger("coord.raft").error("fetched snapshot cannot be used reason={}", failure.what());
        return make_error_code(errc::bad_message);
    }
}

}  // namespace

struct Node::Parts final : Disk {
    Parts(asio::io_context& io_context, NodeOptions node_options, Application node_application);

    void start();
    void stop();

    [[nodiscard]] DiskSpace disk_space() const override { return space_monitor.disk_space(); }
    void save(const Vote& vote) override;
    void append(Append append) override { writer->append(std::move(append)); }
    void read(Index first,
              std::size_t count,
              std::size_t bytes_max,
              std::function<void(std::vector<LogEntry>)> done) override;
    void discard_through(Index last) override { writer->discard_through(last); }
    void reopen(Index bytes_from, std::function<void(LogContents)> done) override;
    void take_snapshot(const SnapshotMetadata& snapshot,
                       Slices slices,
                       std::function<void(bool)> done) override;
    void cancel_snapshot() override { snapshots->cancel(); }
    std::filesystem::path incoming() const override;
    void install(const SnapshotMetadata& snapshot,
                 Build build,
                 std::function<void(Result<Swap>)> done) override;

    asio::io_context& io;
    const NodeOptions options;
    const Application application;
    DataDirectory directory;
    DiskSpaceMonitor space_monitor;
    NodeGauges gauges;
    LogCounters counters;
    Replica replica;

    template <class Call>
    void post(Call call);
    template <class Call>
    void run(Call call);
    void rearm();
    void publish();
    void restore_snapshot();
    void start_threads();

    void check_disk_space();
    void disk_space_changed();

    asio::steady_timer timer;
    Driver::Time disk_space_due{};
    Driver::Time armed{-1};
    // Jobs posted to `io` have a weak pointer to this. After stop(), they do nothing.
    std::shared_ptr<Parts*> alive;
    std::optional<SnapshotTaker> snapshots;
    std::atomic<std::uint64_t> written{0};  // by the log thread: the newest append on disk
    std::optional<Wakeup> wakeup;           // notified by the log thread
    std::optional<LogWriter> writer;
};

namespace {

ReplicaOptions replica_options(const NodeOptions& options, MemberId id) {
    ReplicaOptions replica;
    replica.driver = {.id = id,
                      .address = options.address,
                      .heartbeat = options.heartbeat,
                      .election_timeout = options.election_timeout,
                      .seed = std::random_device{}(),
                      .trailing_entries = options.trailing_entries,
                      .memory_bytes = options.memory_bytes};
    replica.snapshot_log_bytes = options.snapshot_log_bytes;
    replica.entry_bytes_max = options.entry_bytes_max;
    replica.in_flight_entries_max = options.in_flight_entries_max;
    replica.in_flight_bytes_max = options.in_flight_bytes_max;
    replica.catch_up_max = std::chrono::seconds(30);  // an operator waits for the result
    return replica;
}

}  // namespace

Node::Parts::Parts(asio::io_context& io_context,
                   NodeOptions node_options,
                   Application node_application)
    : io(io_context),
      options(std::move(node_options)),
      application(std::move(node_application)),
      directory(options.data_dir,
                options.address,
                options.segment_bytes,
                options.transport ? WhenEmpty::wait : WhenEmpty::bootstrap),
      space_monitor(directory.log_path(), options.reserve_bytes),
      replica(replica_options(options, directory.metadata().id()),
              {*this,
               options.transport,
               now,
               [this] { run([](Replica& r) { r.end_turn(); }); },
               [this] { rearm(); }},
              application),
      timer(io) {
    using enum MetricKind;
    gauges.metrics.add(
        {gauge, "roster_raft_disk_free_bytes", "Free bytes of the file system that holds the log."},
        [this] { return space_monitor.free(); });
    gauges.metrics.add({gauge,
                        "roster_raft_disk_reserve_bytes",
                        "Writes are refused when fewer bytes than this are free."},
                       [this] { return space_monitor.reserve(); });
    gauges.metrics.add({gauge,
                        "roster_raft_disk_full",
                        "1 while writes are refused because the disk is almost full."},
                       [this] { return space_monitor.disk_space() != DiskSpace::plenty; });
}

void Node::Parts::start() {
    assert(!alive);
    restore_snapshot();
    alive = std::make_shared<Parts*>(this);
    start_threads();
    check_disk_space();
    run([this](Replica& r) {
        const auto log_bytes = directory.bytes_since_snapshot();
        r.start(std::move(directory.restored()), log_bytes);
    });
}

void Node::Parts::restore_snapshot() {
    auto& snapshot = directory.snapshot();
    if (!snapshot) return;
    const auto swap = application.build([&](std::string& chunk) { return snapshot->next(chunk); });
    if (!swap) cannot_restore(directory, snapshot->metadata().index, swap.error());
    swap.value()();
    gauges.applied.set(snapshot->metadata().index);
    snapshot.reset();
}

void Node::Parts::start_threads() {
    snapshots.emplace(io, directory.snapshots_path(), options.snapshot_slice);
    const auto prepare_spare = [this] {
        snapshots->prepare_spare(directory.log_path(), options.segment_bytes);
    };
    wakeup.emplace(io, [this] { replica.persisted(written.load(std::memory_order_acquire)); });
    const auto on_disk = [this, checked_at = std::uint64_t{0}](std::uint64_t sequence) mutable {
        written.store(sequence, std::memory_order_release);
        wakeup->notify();
        if (counters.bytes.value() < checked_at + disk_space_bytes) return;
        checked_at = counters.bytes.value();
        if (space_monitor.check()) post([](Parts& self) { self.disk_space_changed(); });
    };
    writer.emplace(
        std::move(directory.log()), counters, LogWriter::Listener{on_disk, prepare_spare});
    prepare_spare();
}

void Node::Parts::stop() {
    if (!alive) return;
    if (options.transport != nullptr) options.transport->stop();
    writer->stop();
    wakeup.reset();
    snapshots->stop();
    timer.cancel();
    alive.reset();
    directory.unlock();
}

// Other programs can free disk space, too.
void Node::Parts::check_disk_space() {
    if (!alive || now() < disk_space_due) return;
    disk_space_due = now() + disk_space_interval;
    if (space_monitor.check()) post([](Parts& self) { self.disk_space_changed(); });
}

void Node::Parts::disk_space_changed() {
    if (application.disk_space_changed) application.disk_space_changed();
}

template <class Call>
void Node::Parts::post(Call call) {
    asio::post(io, [weak = std::weak_ptr(alive), call = std::move(call)]() mutable {
        if (const auto self = weak.lock()) call(**self);
    });
}

template <class Call>
void Node::Parts::run(Call call) {
    post([call = std::move(call)](Parts& self) mutable { call(self.replica); });
}

void Node::Parts::save(const Vote& vote) {
    try {
        directory.metadata().save(vote);
    } catch (const std::exception& failure) {
        end_process(failure.what());
    }
}

void Node::Parts::read(Index first,
                       std::size_t count,
                       std::size_t bytes_max,
                       std::function<void(std::vector<LogEntry>)> done) {
    writer->read(first, count, bytes_max, [this, done](std::vector<LogEntry> entries) {
        run([done, entries = std::move(entries)](Replica&) mutable { done(std::move(entries)); });
    });
}

void Node::Parts::reopen(Index bytes_from, std::function<void(LogContents)> done) {
    writer->reopen(bytes_from, [this, done](LogContents contents) {
        run([done, contents = std::move(contents)](Replica&) mutable {
            done(std::move(contents));
        });
    });
}

void Node::Parts::take_snapshot(const SnapshotMetadata& snapshot,
                                Slices slices,
                                std::function<void(bool)> done) {
    snapshots->take(snapshot, std::move(slices), std::move(done));
}

std::filesystem::path Node::Parts::incoming() const {
    return directory.snapshots_path() / "incoming";
}

// Builds the new state first. The log and the old snapshot are not changed before the new one has
// been verified.
void Node::Parts::install(const SnapshotMetadata& snapshot,
                          Build build,
                          std::function<void(Result<Swap>)> done) {
    snapshots->post([this, snapshot, build = std::move(build), done = std::move(done)] {
        auto swap = build_from(incoming(), snapshot, build);
        if (!swap) {
            run([done, swap](Replica&) { done(swap); });
            return;
        }
        try {
            adopt_snapshot(incoming(), directory.snapshots_path(), snapshot.index);
        } catch (const std::exception& failure) {
            end_process(failure.what());
        }
        writer->restart(next(snapshot.index), snapshot.term, [this, done, swap] {
            // The old state is destroyed on the snapshot thread.
            post([done, swap](Parts& self) mutable {
                done(swap);
                self.snapshots->post([swap = std::move(swap)] {});
            });
        });
    });
}

void Node::Parts::rearm() {
    publish();
    check_disk_space();
    if (!alive || replica.deadline() == armed) return;
    armed = replica.deadline();
    if (armed == Driver::Time::max()) {
        timer.cancel();
        return;
    }
    timer.expires_at(std::chrono::steady_clock::time_point(armed));
    timer.async_wait([weak = std::weak_ptr(alive)](const boost::system::error_code& error) {
        const auto self = weak.lock();
        if (error || !self) return;
        (*self)->armed = Driver::Time{-1};
        (*self)->replica.timeout();
        (*self)->rearm();
    });
}

void Node::Parts::publish() {
    const auto& standing = replica.standing();
    gauges.term.set(standing.term);
    gauges.applied.set(replica.applied());
    gauges.in_flight.set(replica.in_flight());
    gauges.log_bytes.set(replica.bytes_since_snapshot());
    gauges.is_leader.set(standing.role == Role::leader);
}

Node::Node(asio::io_context& io, NodeOptions options, Application application)
    : parts_(std::make_unique<Parts>(io, std::move(options), std::move(application))) {}

Node::~Node() { parts_->stop(); }

const std::optional<ClusterIdentity>& Node::cluster() const { return parts_->directory.cluster(); }
void Node::set_cluster(const ClusterIdentity& identity) {
    assert(!parts_->alive);
    try {
        parts_->directory.set_cluster(identity);
    } catch (const std::exception& failure) {
        end_process(failure.what());
    }
}
void Node::start() { parts_->start(); }
void Node::stop() { parts_->stop(); }
Result<Index> Node::propose(std::string entry) {
    return propose(std::make_shared<const std::string>(std::move(entry)));
}
Result<Index> Node::propose(std::shared_ptr<const std::string> entry) {
    if (!parts_->alive) return make_error_code(errc::not_connected);
    return parts_->replica.propose(std::move(entry));
}
bool Node::send_app_message(MemberId to, std::string message) {
    return parts_->alive && parts_->replica.send_app_message(to, std::move(message));
}
void Node::change_members(const MemberChange& change, std::function<void(Result<void>)> done) {
    parts_->replica.change_members(change, std::move(done));
}
bool Node::is_disk_stuck() const { return parts_->replica.is_disk_stuck(); }

bool Node::hand_over() { return parts_->alive && parts_->replica.hand_over(); }
void Node::check_disk_space() { parts_->check_disk_space(); }
DiskSpace Node::disk_space() const { return parts_->replica.disk_space(); }
std::vector<MemberStatus> Node::members() const { return parts_->replica.members(); }
bool Node::had_vote(MemberId id) const { return parts_->replica.had_vote(id); }
void Node::save_snapshot(std::function<void(Result<SavedSnapshot>)> done) {
    if (!parts_->alive) return done(make_error_code(errc::resource_unavailable_try_again));
    parts_->replica.snapshot_now([this,
                                  done = std::move(done)](const Result<SnapshotMetadata>& taken) {
        if (!taken) return done(taken.error());
        const auto path = snapshot_path(parts_->directory.snapshots_path(), taken.value().index);
        try {
            done(
                SavedSnapshot{taken.value(), std::make_shared<const File>(path, File::Mode::read)});
        } catch (const std::exception& failure) {
            logger("coord.raft").error("snapshot not saved reason={}", failure.what());
            done(make_error_code(errc::io_error));
        }
    });
}
std::size_t Node::in_flight() const { return parts_->replica.in_flight(); }
const Standing& Node::standing() const { return parts_->replica.standing(); }
MemberId Node::id() const { return parts_->directory.metadata().id(); }
Index Node::applied() const { return parts_->replica.applied(); }
Index Node::last() const { return parts_->replica.last(); }
std::vector<Metric> Node::metrics() const {
    auto metrics = parts_->gauges.metrics.read();
    append(metrics, parts_->counters.metrics.read());
    append(metrics, parts_->replica.counters().metrics.read());
    return metrics;
}

}  // namespace coord
