// Changes the members of a running cluster, one change at a time, and hands the leadership over.
#include "coord/base/log.hpp"
#include "coord/raft/replica.hpp"

#include <algorithm>
#include <array>
#include <utility>

namespace coord {

namespace {

namespace errc = boost::system::errc;

// A stand-by that lacks fewer entries than this has caught up: commits will not have to wait for it
// after its promotion.
constexpr std::uint64_t lag_max = 256;

// All members, and the founders of the cluster, must fit into a Hello.
constexpr std::size_t members_max = 25;
constexpr std::size_t address_bytes_max = 255;

bool is_address(std::string_view text) {
    const auto is_printable = [](char c) { return c > ' ' && c < '\x7F'; };
    return !text.empty() && text.size() <= address_bytes_max &&
           std::all_of(text.begin(), text.end(), is_printable);
}

std::size_t count_voters(const std::vector<Member>& members) {
    const auto votes = [](const Member& m) { return m.role == MemberRole::voter; };
    return static_cast<std::size_t>(std::count_if(members.begin(), members.end(), votes));
}

}  // namespace

std::vector<MemberStatus> Replica::members() const {
    std::vector<MemberStatus> all;
    for (const auto& member : driver_ ? driver_->members() : peers_) {
        const bool is_self = member.id == options_.driver.id;
        const bool connected = is_self || (transport_ && transport_->is_connected(member.id));
        const auto match = role_ == Role::leader ? driver_->match(member.id) : Index{0};
        const bool is_full = is_self ? disk_.disk_space() != DiskSpace::plenty
                                     : connected && full_peers_.contains(member.id);
        all.push_back({member, connected, match, is_full});
    }
    return all;
}

Result<std::vector<Member>> Replica::changed_members(const MemberChange& change) const {
    auto members = driver_->members();
    const auto has_id = [&](const Member& m) { return m.id == change.id; };
    const auto has_address = [&](const Member& m) { return m.address == change.address; };
    const auto at = std::find_if(members.begin(), members.end(), has_id);
    const bool address_taken = std::any_of(members.begin(), members.end(), has_address);
    using enum MemberChange::Kind;
    if (change.id == MemberId{0}) return make_error_code(errc::invalid_argument);
    if (change.kind == add) {
        if (!is_address(change.address)) return make_error_code(errc::invalid_argument);
        if (at != members.end() || address_taken) return make_error_code(errc::file_exists);
        if (members.size() >= members_max) return make_error_code(errc::argument_list_too_long);
        members.push_back({change.id, change.address, MemberRole::standby});
        return members;
    }
    if (at == members.end()) return make_error_code(errc::no_such_device_or_address);
    switch (change.kind) {
        case relocate:
            if (!is_address(change.address)) return make_error_code(errc::invalid_argument);
            if (address_taken) return make_error_code(errc::file_exists);
            at->address = change.address;
            break;
        case promote: at->role = MemberRole::voter; break;
        case demote: at->role = MemberRole::standby; break;
        default: members.erase(at);
    }
    if (count_voters(members) == 0) return make_error_code(errc::operation_not_permitted);
    return members;
}

void Replica::change_members(const MemberChange& change, std::function<void(Result<void>)> done) {
    if (!driver_ || role_ != Role::leader) return done(make_error_code(errc::not_connected));
    if (change_) return done(make_error_code(errc::device_or_resource_busy));
    const auto wanted = changed_members(change);
    if (!wanted) return done(wanted.error());
    if (wanted.value() == driver_->members()) return done({});
    const bool is_promotion = change.kind == MemberChange::Kind::promote;
    const auto stage = is_promotion ? Change::Stage::catching_up : Change::Stage::draining;
    change_ = Change{change, std::move(done), stage, now_() + options_.catch_up_max, {}};
    settle();
}

// The engine records a wrong index for a configuration that is not the first entry of a message. So
// wait until nothing is in flight before proposing one, and refuse other proposals until it is
// committed.
void Replica::advance_change() {
    using enum Change::Stage;
    auto& change = *change_;
    if (change.stage == catching_up) {
        if (now_() > change.give_up) return finish_change(make_error_code(errc::timed_out));
        // The member must have the configuration that added it. Otherwise it would not vote, and
        // its vote may be needed before it learns of its promotion.
        const auto match = driver_->match(change.wanted.id);
        const bool lags = number(match) + lag_max < number(driver_->last());
        if (lags || match < driver_->configuration_index()) return;
        change.stage = draining;
    }
    if (change.stage == draining) {
        if (driver_->applied() != driver_->last() || !in_flight_.empty()) return;
        const auto members = changed_members(change.wanted);
        if (!members) return finish_change(members.error());
        auto bytes = std::make_shared<const std::string>(encode_configuration(members.value()));
        Effects effects;
        const auto index =
            driver_->propose(now_(), EntryType::configuration, std::move(bytes), effects);
        if (!index) return finish_change(index.error());
        change.stage = committing;
        change.index = *index;
        execute(effects);
        return;
    }
    if (delivered_ >= change.index) finish_change({});
}

bool Replica::hand_over() {
    if (!driver_ || role_ != Role::leader) return false;
    const auto all = members();
    const auto too_little = std::max(disk_.disk_space(), DiskSpace::low);
    const auto rank = [&](const MemberStatus& peer) {
        return std::pair(reported_space(peer) < too_little, peer.match);
    };
    const MemberStatus* best = nullptr;
    for (const auto& status : all) {
        const bool may_lead = status.member.role == MemberRole::voter && status.connected &&
                              status.member.id != options_.driver.id;
        if (may_lead && (best == nullptr || rank(status) > rank(*best))) best = &status;
    }
    if (best == nullptr) return false;
    Effects effects;
    const bool begun = driver_->hand_over(now_(), best->member.id, effects);
    if (begun)
        logger("coord.raft").info("transferring leadership to={:016x}", number(best->member.id));
    execute(effects);
    return begun;
}

// A peer that is unreachable, or has not answered in this term, counts as full.
DiskSpace Replica::reported_space(const MemberStatus& peer) const {
    if (!peer.connected || peer.match == Index{0}) return DiskSpace::none;
    const auto reported = full_peers_.find(peer.member.id);
    return reported == full_peers_.end() ? DiskSpace::plenty : reported->second;
}

// Otherwise another leader could do no better, and perhaps not even commit its first entry.
bool Replica::has_less_space_than_majority() const {
    const auto here = disk_.disk_space();
    if (here == DiskSpace::plenty) return false;
    const auto all = members();
    const auto better = std::count_if(all.begin(), all.end(), [&](const MemberStatus& peer) {
        return peer.member.role == MemberRole::voter && peer.member.id != options_.driver.id &&
               reported_space(peer) < here;
    });
    return static_cast<std::size_t>(better) > count_voters(driver_->members()) / 2;
}

bool Replica::has_less_log_than_majority() const {
    const auto own = driver_->match(options_.driver.id);
    const auto ahead = std::ranges::count_if(members(), [&](const MemberStatus& peer) {
        return peer.member.role == MemberRole::voter && peer.connected && peer.match > own;
    });
    return static_cast<std::size_t>(ahead) > count_voters(driver_->members()) / 2;
}

// Waits first: if the log fills all disks at once, the peers report that a moment later. A transfer
// that fails holds up writes, so the next attempt comes much later.
void Replica::hand_over_if_disk_fails() {
    if (role_ != Role::leader) return;
    const bool is_stuck = is_disk_stuck() && has_less_log_than_majority();
    if (!is_stuck && !has_less_space_than_majority()) return hand_over_at_.reset();
    const auto now = now_();
    const auto timeout = options_.driver.election_timeout;
    if (!hand_over_at_) hand_over_at_ = now + 3 * timeout;
    if (now < *hand_over_at_) return;
    hand_over_at_ = now + 30 * timeout;
    logger("coord.raft")
        .warn("disk {}, another server becomes the leader",
              is_stuck ? "does not answer" : "is full");
    hand_over();
}

void Replica::finish_change(Result<void> result) {
    static constexpr std::array names{"add", "promote", "demote", "relocate", "remove"};
    const auto finished = std::move(*change_);
    change_.reset();
    logger("coord.raft")
        .info("members changed kind={} member={:016x} result={}",
              names.at(static_cast<std::size_t>(finished.wanted.kind)),
              number(finished.wanted.id),
              result ? "ok" : result.error().message());
    finished.done(result);
    if (std::exchange(refused_during_change_, false) && application_.disk_space_changed)
        application_.disk_space_changed();
}

// While this member catches up, its log may pass a configuration without the present leader, who
// was removed and later added again. So until it is up to date, it keeps its links to all members
// that it has known. Otherwise it could refuse the leader.
void Replica::update_peers() {
    if (transport_ == nullptr) return;
    auto members = driver_->peers();
    if (!standing_.is_current) {
        for (const auto& before : peers_) {
            const auto is_same = [&](const Member& member) { return member.id == before.id; };
            if (std::none_of(members.begin(), members.end(), is_same)) members.push_back(before);
        }
    }
    if (members == peers_) return;
    peers_ = std::move(members);
    transport_->set_members(peers_);
}

}  // namespace coord
