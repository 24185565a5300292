// Sends entries and snapshots to peers, and installs snapshots from the leader.
#include "coord/base/log.hpp"
#include "coord/raft/replica.hpp"

#include <algorithm>
#include <cassert>
#include <utility>

namespace coord {
namespace {

std::uint16_t capacity_of(DiskSpace space) {
    switch (space) {
        case DiskSpace::plenty: return some_capacity;
        case DiskSpace::low: return little_capacity;
        case DiskSpace::none: return no_capacity;
    }
    return no_capacity;
}

}  // namespace

// Entries must reach a peer in order. So while some are being read from disk, later messages wait
// in a backlog.
void Replica::send(Message message) {
    if (transport_ == nullptr) return;
    const auto* append = std::get_if<AppendEntries>(&message.body);
    if (auto* result = std::get_if<AppendEntriesResult>(&message.body)) {
        result->capacity = capacity_of(disk_.disk_space());
    }
    if (append == nullptr) {
        const auto* install = std::get_if<InstallSnapshot>(&message.body);
        if (install != nullptr) offered_[message.peer] = install->snapshot.index;
        transport_->send(message);
        return;
    }
    const bool is_whole = append->entries.size() == append->count;
    const auto waiting = backlogs_.find(message.peer);
    if (waiting == backlogs_.end() && is_whole) {
        send_pieces(message);
        return;
    }
    if (waiting == backlogs_.end()) {
        const auto peer = message.peer;
        auto& backlog = backlogs_[peer];
        backlog.number = ++numbers_;
        backlog.messages.push_back(std::move(message));
        send_backlog(peer);
    } else if (waiting->second.messages.size() < options_.backlog_max) {
        waiting->second.messages.push_back(std::move(message));
    } else {
        counters_.backlog_dropped.add();
    }
}

void Replica::send_pieces(const Message& message) {
    const auto& whole = std::get<AppendEntries>(message.body);
    Message part{message.peer, message.term, {}};
    AppendEntries piece{whole.previous_index, whole.previous_term, whole.commit, 0, {}};
    std::size_t bytes = 0;
    const auto flush = [&] {
        piece.count = piece.entries.size();
        const auto last = Index{number(piece.previous_index) + piece.count};
        const auto term = piece.count == 0 ? piece.previous_term : piece.entries.back().term;
        part.body = std::move(piece);
        transport_->send(part);
        piece = {last, term, whole.commit, 0, {}};
        bytes = 0;
    };
    for (const auto& entry : whole.entries) {
        if (bytes > 0 && bytes + entry.bytes->size() > options_.message_bytes_max) flush();
        piece.entries.push_back(entry);
        bytes += entry.bytes->size();
    }
    if (!piece.entries.empty() || whole.entries.empty()) flush();
}

// Sends as much of the backlog as possible, up to the next message that needs entries from disk.
void Replica::send_backlog(MemberId peer) {
    auto& backlog = backlogs_.at(peer);
    while (!backlog.messages.empty()) {
        const auto& append = std::get<AppendEntries>(backlog.messages.front().body);
        if (append.entries.size() < append.count) {
            disk_.read(next(append.previous_index),
                       append.count,
                       options_.message_bytes_max,
                       [this, peer, number = backlog.number](std::vector<LogEntry> entries) {
                           read_back(peer, number, std::move(entries));
                       });
            return;
        }
        send_pieces(backlog.messages.front());
        backlog.messages.pop_front();
    }
    backlogs_.erase(peer);
}

void Replica::read_back(MemberId peer, std::uint64_t number, std::vector<LogEntry> entries) {
    const auto at = backlogs_.find(peer);
    if (at == backlogs_.end() || at->second.number != number) return;
    auto& messages = at->second.messages;
    auto& append = std::get<AppendEntries>(messages.front().body);
    const auto matches = [&](const LogEntry& e) { return e.term <= messages.front().term; };
    if (entries.empty() || !std::all_of(entries.begin(), entries.end(), matches)) {
        // A snapshot has replaced these entries in the meantime. The peer rejects the next message,
        // and then the engine sends it the snapshot.
        counters_.backlog_dropped.add();
        messages.pop_front();
        send_backlog(peer);
        return;
    }
    Message part{peer, messages.front().term, {}};
    const auto last = Index{coord::number(append.previous_index) + entries.size()};
    const auto term = entries.back().term;
    const auto left = append.count - entries.size();
    const auto count = entries.size();
    part.body = AppendEntries{
        append.previous_index, append.previous_term, append.commit, count, std::move(entries)};
    send_pieces(part);
    if (left == 0) {
        messages.pop_front();
    } else {
        append.previous_index = last;
        append.previous_term = term;
        append.count = left;
    }
    send_backlog(peer);
}

// The engine waits for the end of an install as long as it receives messages from the member. But
// after a new link, that process may have restarted without the install, or its reply may have been
// lost with the old link. So report the snapshot as rejected. The engine then finds out what the
// member needs.
void Replica::withdraw_offer(MemberId peer) {
    const auto offer = offered_.extract(peer);
    if (!offer || !driver_ || !driver_->is_elected()) return;
    Effects effects;
    const AppendEntriesResult rejection{.rejected = offer.mapped()};
    driver_->receive(now_(), {peer, driver_->term(), rejection}, effects);
    execute(effects);
}

void Replica::begin_install(const SnapshotMetadata& snapshot) {
    assert(transport_ != nullptr);
    const auto from = driver_->leader();
    const auto number = ++numbers_;
    logger("coord.raft")
        .info("snapshot offered index={} from={:016x}",
              coord::number(snapshot.index),
              coord::number(from));
    install_ = Install{snapshot, number, from, {}, false};
    transport_->fetch_snapshot(from,
                               snapshot,
                               disk_.incoming(),
                               [this, number](Result<void> result) { fetched(number, result); });
}

void Replica::fetched(std::uint64_t number, const Result<void>& result) {
    if (!install_ || install_->number != number) return;
    if (!result) {
        give_up_install(result.error().message());
        return;
    }
    install_->is_building = true;
    disk_.install(install_->snapshot, application_.build, [this, number](Result<Disk::Swap> swap) {
        installed(number, swap);
    });
}

void Replica::installed(std::uint64_t number, const Result<Disk::Swap>& swap) {
    assert(install_ && install_->number == number && driver_);
    if (!swap) {
        give_up_install(swap.error().message());
        return;
    }
    cancel_snapshot();
    const auto snapshot = std::move(install_->snapshot);
    install_.reset();
    syncing_since_.reset();
    counters_.installs.add();
    snapshot_ = snapshot;
    delivered_ = snapshot.index;
    delivered_term_ = snapshot.term;
    bytes_since_snapshot_ = 0;
    logger("coord.raft").info("snapshot installed index={}", coord::number(snapshot.index));
    swap.value()();
    Effects effects;
    driver_->installed(now_(), snapshot, effects);
    execute(effects);
}

// The engine cannot handle a failed install.
void Replica::give_up_install(std::string_view why) {
    logger("coord.raft").warn("snapshot not installed reason={}", why);
    counters_.failed_installs.add();
    restart_engine();
}

// Starts it again with the data on disk, once the disk has completed its writes. The applied state
// stays, and so does `delivered_`, which prevents applying entries twice. The leader's engine would
// continue an install as long as it receives messages from this member, so stay silent for a while.
void Replica::restart_engine() {
    cancel_snapshot();
    install_.reset();
    backlogs_.clear();
    suspicion_.reset();
    driver_.reset();
    role_ = Role::follower;
    restart_at_ = now_() + 3 * options_.driver.election_timeout;
    settle();
}

void Replica::reopen() {
    restart_at_ = Time::max();
    const auto contained = snapshot_ ? snapshot_->index : Index{0};
    disk_.reopen(next(contained), [this](LogContents contents) { reopened(std::move(contents)); });
}

void Replica::reopened(LogContents contents) {
    syncing_since_.reset();
    driver_ = std::make_unique<Driver>(options_.driver);
    Effects effects;
    driver_->start(now_(),
                   {vote_, snapshot_, contents.first, std::move(contents.entries), sequence_},
                   effects);
    execute(effects);
}

}  // namespace coord
