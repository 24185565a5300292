#include "coord/raft/replica.hpp"

#include "coord/base/log.hpp"
#include "coord/raft/segment.hpp"

#include <algorithm>
#include <array>
#include <cassert>
#include <iterator>
#include <utility>

namespace coord {

namespace {

namespace errc = boost::system::errc;
using std::chrono_literals::operator""ms;

// All members that lose their link to the leader want an election. A random delay lets one of them
// be the first. It retries soon, because it fails if the others still have their link to the
// leader, or if its log is too short.
constexpr int suspicion_ms_min = 5;
constexpr int suspicion_ms_max = 40;
constexpr int suspicion_tries_max = 10;
constexpr int vote_ms_min = 50;
constexpr int vote_ms_max = 150;
constexpr std::chrono::seconds disk_stuck_after{5};

// Turns the message into a heartbeat. Limits the commit index, because later entries in this log
// may differ from the leader's.
Message without_entries(const Message& message) {
    auto heartbeat = message;
    auto& append = std::get<AppendEntries>(heartbeat.body);
    append.entries.clear();
    append.count = 0;
    append.commit = std::min(append.commit, append.previous_index);
    return heartbeat;
}

}  // namespace

Replica::Replica(ReplicaOptions options, Surroundings surroundings, Application application)
    : options_(std::move(options)),
      disk_(surroundings.disk),
      transport_(surroundings.transport),
      now_(std::move(surroundings.now)),
      wake_(std::move(surroundings.wake)),
      settled_(std::move(surroundings.settled)),
      application_(std::move(application)),
      random_(options_.driver.seed) {}

void Replica::start(Restored restored, std::uint64_t log_bytes) {
    vote_ = restored.vote;
    bytes_since_snapshot_ = log_bytes;
    if (restored.snapshot) {
        snapshot_ = restored.snapshot;
        delivered_ = snapshot_->index;
        delivered_term_ = snapshot_->term;
    }
    if (transport_ != nullptr) {
        transport_->start({[this](const Message& message) { return received(message); },
                           [this](MemberId from, std::string_view message) {
                               if (application_.app_message)
                                   application_.app_message(from, message);
                           },
                           [this](MemberId peer) { linked(peer, true); },
                           [this](MemberId peer) { linked(peer, false); }});
    }
    driver_ = std::make_unique<Driver>(options_.driver);
    Effects effects;
    driver_->start(now_(), std::move(restored), effects);
    execute(effects);
}

Replica::Time Replica::deadline() const {
    if (!driver_) return restart_at_;
    // A lone leader sends no heartbeats, and cannot lose its majority.
    const auto& peers = driver_->peers();
    if (role_ == Role::leader && peers.size() == 1 && peers.front().id == options_.driver.id)
        return Time::max();
    return suspicion_ ? std::min(driver_->deadline(), suspicion_->at) : driver_->deadline();
}

void Replica::timeout() {
    const auto now = now_();
    if (!driver_) {
        if (now >= restart_at_) reopen();
        return;
    }
    const bool waits = install_ && install_->lost && !install_->is_building;
    if (waits && now - *install_->lost > options_.driver.election_timeout * 10) {
        give_up_install("the connection to the sender was lost");
        return;
    }
    if (suspicion_ && suspicion_->at <= now) act_on_suspicion(now);
    if (!driver_ || driver_->deadline() > now) return;
    Effects effects;
    driver_->timeout(now, effects);
    execute(effects);
}

void Replica::end_turn() {
    woken_ = false;
    if (!driver_ || !std::exchange(announce_, false)) return;
    Effects effects;
    driver_->announce_commit(now_(), effects);
    execute(effects);
}

void Replica::need_turn() {
    if (!std::exchange(woken_, true)) wake_();
}

bool Replica::is_disk_stuck() const {
    return syncing_since_ && now_() - *syncing_since_ >= disk_stuck_after;
}

void Replica::persisted(std::uint64_t sequence) {
    syncing_since_ = sequence == sequence_ ? std::nullopt : std::optional(now_());
    if (!driver_) return;
    Effects effects;
    driver_->persisted(now_(), sequence, effects);
    execute(effects);
}

Result<Index> Replica::propose(Bytes entry) {
    if (!driver_ || role_ != Role::leader) return make_error_code(errc::not_connected);
    const auto bytes = entry->size();
    if (bytes > options_.entry_bytes_max) return make_error_code(errc::message_size);
    const bool changes = change_ && change_->stage != Change::Stage::catching_up;
    if (changes || in_flight_.size() >= options_.in_flight_entries_max ||
        in_flight_bytes_ + bytes > options_.in_flight_bytes_max) {
        if (changes) refused_during_change_ = true;
        counters_.refused.add();
        return make_error_code(errc::no_buffer_space);
    }
    Effects effects;
    const auto index = driver_->propose(now_(), EntryType::command, std::move(entry), effects);
    if (!index) return index;
    assert(effects.committed.empty() && effects.roles.empty());  // no callbacks from here
    in_flight_.push_back({*index, bytes});
    in_flight_bytes_ += bytes;
    announce_ = false;  // the messages just sent contain the commit index
    execute(effects);
    return index;
}

bool Replica::send_app_message(MemberId to, std::string message) {
    return transport_ != nullptr && transport_->send_app_message(to, std::move(message));
}

// Accepts any committed entry: every server handles it in the same way, and a member without it
// could never catch up.
std::string_view Replica::refusal_of(const AppendEntries& append) const {
    auto index = append.previous_index;
    for (const auto& entry : append.entries) {
        index = next(index);
        if (entry.type != EntryType::command || index <= append.commit) continue;
        const auto why = application_.refusal(entry.view());
        if (!why.empty()) return why;
    }
    return {};
}

std::string_view Replica::received(const Message& message) {
    if (!driver_) return {};
    const auto* append = std::get_if<AppendEntries>(&message.body);
    if (append != nullptr && application_.refusal) {
        const auto why = refusal_of(*append);
        if (!why.empty()) return why;
    }
    const bool is_leaders =
        append != nullptr || std::holds_alternative<InstallSnapshot>(message.body);
    if (suspicion_ && is_leaders && message.term >= suspicion_->term) suspicion_.reset();
    if (is_leaders) heard_leader_ = now_();
    if (const auto* result = std::get_if<AppendEntriesResult>(&message.body)) {
        note_disk_space_of(message.peer, *result);
    }
    Effects effects;
    // Without disk space, do not take the entries. The leader will retransmit them.
    const bool postpones =
        append != nullptr && append->count > 0 && disk_.disk_space() == DiskSpace::none;
    if (postpones) counters_.postponed.add();
    const bool good =
        driver_->receive(now_(), postpones ? without_entries(message) : message, effects);
    execute(effects);
    if (!good) return "protocol error";
    // After a member has installed a snapshot, the engine may expect entries that only a newer
    // snapshot has. Withdraw the old offer, so that the member gets the newer one.
    const auto* result = std::get_if<AppendEntriesResult>(&message.body);
    const auto offer = offered_.find(message.peer);
    if (result != nullptr && offer != offered_.end() && result->rejected > offer->second) {
        withdraw_offer(message.peer);
    }
    if (result != nullptr) hand_over_if_disk_fails();
    if (append != nullptr && application_.heard_leader) application_.heard_leader();
    return {};
}

void Replica::note_disk_space_of(MemberId peer, const AppendEntriesResult& result) {
    const auto before = disk_space();
    if (result.capacity == no_capacity) {
        full_peers_[peer] = DiskSpace::none;
    } else if (result.capacity == little_capacity) {
        full_peers_[peer] = DiskSpace::low;
    } else {
        full_peers_.erase(peer);
    }
    if (disk_space() != before && application_.disk_space_changed)
        application_.disk_space_changed();
}

// Considers the disks of all voters: an entry that a majority cannot write would never commit, and
// its client would wait.
DiskSpace Replica::disk_space() const {
    const auto here = disk_.disk_space();
    if (role_ != Role::leader || !driver_) return here;
    std::vector<DiskSpace> voters;
    for (const auto& member : driver_->members()) {
        if (member.role != MemberRole::voter) continue;
        const auto peer = full_peers_.find(member.id);
        voters.push_back(peer == full_peers_.end() ? DiskSpace::plenty : peer->second);
    }
    if (voters.empty()) return here;
    std::sort(voters.begin(), voters.end());
    return std::max(here, voters[voters.size() / 2]);
}

void Replica::linked(MemberId peer, bool connected) {
    if (connected) {
        withdraw_offer(peer);
        if (driver_) driver_->peer_returned();
    } else {
        backlogs_.erase(peer);
    }
    if (install_ && install_->from == peer) {
        install_->lost = connected ? std::nullopt : std::optional(now_());
    }
    if (!connected && driver_ && driver_->leader() == peer && !driver_->is_elected()) {
        counters_.suspicions.add();
        const auto delay = Time{
            std::uniform_int_distribution<Time::rep>(suspicion_ms_min, suspicion_ms_max)(random_)};
        suspicion_ = Suspicion{peer, driver_->term(), now_() + delay};
    }
    if (application_.link_changed) application_.link_changed(peer, connected);
    settle();
}

// The other members vote for this one only once they have lost the leader, too. So it retries until
// there is a leader.
void Replica::act_on_suspicion(Time now) {
    const auto soon = [&](int min, int max) {
        return now + Time{std::uniform_int_distribution<Time::rep>(min, max)(random_)};
    };
    const bool has_other =
        driver_->leader() != MemberId{0} && driver_->leader() != suspicion_->leader;
    if (driver_->is_elected() || has_other || suspicion_->tries >= suspicion_tries_max) {
        suspicion_.reset();
        return;
    }
    // There is a new term, so an election is in progress. Give it time, but less than the election
    // timeout, because the vote may be split.
    if (std::exchange(suspicion_->term, driver_->term()) != driver_->term()) {
        suspicion_->at = soon(vote_ms_min, vote_ms_max);
        return;
    }
    ++suspicion_->tries;
    suspicion_->at =
        soon(suspicion_ms_min * suspicion_->tries, suspicion_ms_max * suspicion_->tries);
    Effects effects;
    driver_->suspect(now, effects);
    execute(effects);
}

// Executes the driver's decisions. The order matters: term and vote must be on disk before any
// other member can learn of them.
void Replica::execute(Effects& effects) {
    // Saving them would block this thread. So behave like a member that has crashed just before.
    if (effects.vote && is_disk_stuck() && !install_) {
        logger("coord.raft")
            .warn("disk does not answer, this server leaves the vote to the others");
        change_role({Role::follower, vote_.term});
        return restart_engine();
    }
    ++depth_;
    if (effects.vote) {
        vote_ = *effects.vote;
        disk_.save(vote_);
    }
    for (auto& one : effects.appends) append(one);
    for (auto& message : effects.messages) send(std::move(message));
    if (effects.install) begin_install(*effects.install);
    if (!effects.committed.empty() && driver_->is_elected() && driver_->members().size() > 1) {
        announce_ = true;
    }
    for (const auto& committed : effects.committed) deliver(committed);
    for (const auto& change : effects.roles) change_role(change);
    --depth_;
    if (announce_) need_turn();
    settle();
}

void Replica::append(Append& append) {
    for (const auto& entry : append.entries) bytes_since_snapshot_ += record_size(entry);
    sequence_ = append.sequence;
    if (!syncing_since_) syncing_since_ = now_();
    disk_.append(std::move(append));
}

void Replica::deliver(const Committed& committed) {
    // After a restart, the engine reports entries again that have already been applied.
    if (committed.index <= delivered_) return;
    assert(committed.index == next(delivered_));
    forget_in_flight_to(committed.index);
    delivered_ = committed.index;
    delivered_term_ = committed.entry.term;
    if (committed.entry.type != EntryType::command) return;
    // The application may propose from within this call.
    application_.apply(committed.index, committed.entry.term, committed.entry.view());
}

void Replica::change_role(const RoleChange& change) {
    static constexpr std::array names{"follower", "candidate", "leader"};
    role_ = change.role;
    logger("coord.raft")
        .info("role changed role={} term={}",
              names.at(static_cast<std::size_t>(role_)),
              number(change.term));
    if (role_ == Role::leader) {
        // A lone voter starts its term without an entry. Stand-bys need one to know that they are
        // up to date.
        if (driver_->applied_term() != change.term && driver_->members().size() > 1) begin_term();
        return;
    }
    in_flight_.clear();
    in_flight_bytes_ = 0;
    backlogs_.clear();
    full_peers_.clear();
    hand_over_at_.reset();
    offered_.clear();
    announce_ = false;
    if (!change_) return;
    // A leader that removes itself steps down once the change is committed, so the change may have
    // succeeded.
    const bool is_done =
        change_->stage == Change::Stage::committing && delivered_ >= change_->index;
    finish_change(is_done ? Result<void>() : make_error_code(errc::connection_aborted));
}

void Replica::begin_term() {
    Effects effects;
    const auto index = driver_->propose(
        now_(), EntryType::barrier, std::make_shared<const std::string>(), effects);
    assert(index);
    execute(effects);
}

void Replica::forget_in_flight_to(Index index) {
    while (!in_flight_.empty() && in_flight_.front().index <= index) {
        in_flight_bytes_ -= in_flight_.front().bytes;
        in_flight_.pop_front();
    }
}

// Handles the consequences of an event, after it has been processed completely.
void Replica::settle() {
    if (depth_ > 0) return;
    update_standing();
    if (driver_) {
        update_peers();
        if (change_) advance_change();
        maybe_snapshot();
    }
    settled_();
}

void Replica::update_standing() {
    standing_ = present_standing();
    if (reported_ == standing_) return;
    reported_ = standing_;
    ++depth_;
    application_.standing_changed(standing_);
    --depth_;
}

Standing Replica::present_standing() const {
    if (!driver_) return {Role::follower, vote_.term, {}, false};
    const auto term = driver_->term();
    if (role_ == Role::leader) return {role_, term, options_.driver.id, true};
    if (driver_->is_elected()) return {role_, term, options_.driver.id, false};
    const auto leader = now_() < leader_lost_at() ? driver_->leader() : MemberId{0};
    const bool reaches = delivered_term_ == term && !driver_->is_installing();
    return {role_, term, leader, leader != MemberId{0} && reaches};
}

// Without this, a member without a vote would keep its last leader for ever: its engine has no
// election timeout.
Replica::Time Replica::leader_lost_at() const {
    return heard_leader_ + 2 * options_.driver.election_timeout;
}

void Replica::maybe_snapshot() {
    if (taking_snapshot_ || install_) return;
    const bool is_wanted = !snapshots_wanted_.empty();
    if (!is_wanted && bytes_since_snapshot_ < options_.snapshot_log_bytes) return;
    const auto point = driver_->snapshot_point();
    if (is_wanted && snapshot_ && snapshot_->index == delivered_) {
        snapshots_awaited_ = std::exchange(snapshots_wanted_, {});
        return answer_snapshots(*snapshot_);
    }
    if (!point || point->index != delivered_) return;
    logger("coord.raft")
        .debug("snapshot cut index={} log_bytes={}", number(point->index), bytes_since_snapshot_);
    // If this attempt fails, the next one comes only after another snapshot_log_bytes of log. So a
    // full disk is not retried at once.
    bytes_since_snapshot_ = 0;
    taking_snapshot_ = true;
    snapshots_awaited_ = std::exchange(snapshots_wanted_, {});
    disk_.take_snapshot(*point, application_.cut_snapshot(), [this, point = *point](bool good) {
        snapshot_done(point, good);
    });
}

void Replica::snapshot_done(const SnapshotMetadata& taken, bool good) {
    taking_snapshot_ = false;
    if (!good) {
        counters_.failed_snapshots.add();
        answer_snapshots(make_error_code(errc::io_error));
        return settle();  // Others may have asked meanwhile.
    }
    counters_.snapshots.add();
    snapshot_ = taken;
    Effects effects;
    disk_.discard_through(driver_->snapshot_taken(now_(), taken, effects));
    logger("coord.raft").info("snapshot taken index={}", number(taken.index));
    answer_snapshots(taken);
    execute(effects);
}

// Cancels the snapshot in progress. Callers that are waiting for it get the next one.
void Replica::cancel_snapshot() {
    if (!std::exchange(taking_snapshot_, false)) return;
    disk_.cancel_snapshot();
    std::move(snapshots_awaited_.begin(),
              snapshots_awaited_.end(),
              std::back_inserter(snapshots_wanted_));
    snapshots_awaited_.clear();
}

void Replica::snapshot_now(SnapshotDone done) {
    if (!driver_) return done(make_error_code(errc::resource_unavailable_try_again));
    snapshots_wanted_.push_back(std::move(done));
    settle();
}

void Replica::answer_snapshots(const Result<SnapshotMetadata>& result) {
    for (const auto& done : std::exchange(snapshots_awaited_, {})) done(result);
}

}  // namespace coord
