#include "coord/server/member_upkeep.hpp"

#include "coord/base/log.hpp"

#include <algorithm>
#include <utility>

namespace coord {
namespace {

using Kind = MembershipOrder::Kind;
using Verdict = MembershipAnswer::Verdict;

const MemberStatus* find(const std::vector<MemberStatus>& members, MemberId id) {
    const auto is_it = [id](const MemberStatus& status) { return status.member.id == id; };
    const auto at = std::find_if(members.begin(), members.end(), is_it);
    return at == members.end() ? nullptr : &*at;
}

}  // namespace

MemberUpkeep::MemberUpkeep(Surroundings surroundings) : around_(std::move(surroundings)) {}

void MemberUpkeep::tick(Time now) {
    const auto standing = around_.standing();
    if (standing.role != Role::leader) {
        lost_since_.clear();
        replacement_.reset();
        invited_.clear();
    }
    for (const auto& status : around_.members())
        if (status.member.role == MemberRole::voter) had_vote_.insert(status.member.id);
    if (ordering_ || !standing.is_current) return;
    if (auto moved = now >= retry_at_ ? report_move() : std::nullopt) {
        retry_at_ = now + retry;
        const auto where = moved->address;
        return order(std::move(*moved), [this, where](const MembershipAnswer& answer) {
            if (answer.verdict != Verdict::done) return log_refusal(answer.why);
            logger("coord.members").info("address of this server changed address={}", where);
        });
    }
    if (standing.role != Role::leader) return;
    if (replacement_) return restore_role(now);
    const auto loss = settled_loss(now);
    if (now < retry_at_) return;
    if (loss) return replace(*loss, now);
    if (auto next = next_for_invited()) {
        retry_at_ = now + invited_interval;
        order(std::move(*next), [this](const MembershipAnswer& answer) {
            if (answer.verdict != Verdict::done) log_refusal(answer.why);
        });
    }
}

void MemberUpkeep::log_refusal(const std::string& why) {
    if (std::exchange(last_refusal_, why) != why)
        logger("coord.members").warn("members not changed why=\"{}\"", why);
}

void MemberUpkeep::order(MembershipOrder order, std::function<void(const MembershipAnswer&)> done) {
    ordering_ = true;
    around_.order(std::move(order), [this, done = std::move(done)](const MembershipAnswer& answer) {
        ordering_ = false;
        done(answer);
    });
}

std::optional<MembershipOrder> MemberUpkeep::report_move() const {
    const auto self = around_.self();
    const auto members = around_.members();
    const auto* const known = find(members, self.id);
    const bool has_moved =
        known != nullptr && !self.address.empty() && known->member.address != self.address;
    if (!has_moved) return {};
    return MembershipOrder{Kind::relocate, number(self.id), self.address};
}

std::vector<MemberUpkeep::Loss> MemberUpkeep::losses() const {
    std::vector<Loss> all;
    const auto members = around_.members();
    for (const auto& found : around_.waiting()) {
        for (const auto& [member, connected, match] : members) {
            const bool is_lost =
                member.address == found.address && member.id != found.id && !connected;
            if (is_lost) all.push_back({member, found});
        }
    }
    return all;
}

// Returns the first loss that has lasted long enough.
std::optional<MemberUpkeep::Loss> MemberUpkeep::settled_loss(Time now) {
    const auto all = losses();
    std::erase_if(lost_since_, [&](const auto& entry) {
        return std::none_of(
            all.begin(), all.end(), [&](const Loss& loss) { return loss.lost.id == entry.first; });
    });
    for (const auto& loss : all) {
        const auto since = lost_since_.try_emplace(loss.lost.id, now).first->second;
        if (now - since >= settled) return loss;
    }
    return {};
}

void MemberUpkeep::replace(const Loss& loss, Time now) {
    retry_at_ = now + retry;
    order(
        {Kind::remove, number(loss.lost.id), {}},
        [this, loss, until = now + replacement_max](const MembershipAnswer& answer) {
            if (answer.verdict != Verdict::done) return log_refusal(answer.why);
            logger("coord.members")
                .warn(
                    "replacing a server that has lost its data address={} old={:016x} new={:016x}",
                    loss.lost.address,
                    number(loss.lost.id),
                    number(loss.found.id));
            replacement_ = Replacement{loss.found, loss.lost.role == MemberRole::voter, until};
        });
}

// Adds invited servers as stand-bys. Once two have caught up, it promotes both, one right after the
// other, so that the number of voters stays odd. If that number is even, it promotes one stand-by,
// which may have been added by an earlier leader. A single voter always gets more voters, because
// losing it would be the end of the cluster. Once there are enough voters, further servers remain
// stand-bys.
std::optional<MembershipOrder> MemberUpkeep::next_for_invited() {
    if (!around_.invited) return {};
    const auto members = around_.members();
    for (const auto& server : around_.invited()) {
        const auto has_address = [&](const MemberStatus& status) {
            return status.member.address == server.address;
        };
        if (std::any_of(members.begin(), members.end(), has_address)) continue;
        invited_.insert(server.id);
        return MembershipOrder{Kind::add, number(server.id), server.address};
    }
    std::size_t voters = 0;
    for (const auto& status : members) {
        if (status.member.role != MemberRole::voter) continue;
        ++voters;
        invited_.erase(status.member.id);
    }
    if (voters >= voters_enough) invited_.clear();
    Index last{};
    for (const auto& status : members) last = std::max(last, status.match);
    std::vector<MemberId> ready;
    for (const auto& [member, connected, match] : members) {
        const bool completes = voters % 2 == 0 && !had_vote_.contains(member.id);
        const bool is_wanted = voters == 1 || completes || invited_.contains(member.id);
        const bool has_caught_up =
            connected && match != Index{0} && number(match) + MemberOrders::lag_max > number(last);
        if (member.role == MemberRole::standby && is_wanted && has_caught_up)
            ready.push_back(member.id);
    }
    const std::size_t needed = voters % 2 == 0 ? 1 : 2;
    if (ready.size() < needed) return {};
    invited_.insert(ready.begin(), ready.end());
    return MembershipOrder{Kind::promote, number(ready.front()), {}};
}

void MemberUpkeep::restore_role(Time now) {
    const auto& [server, votes, until] = *replacement_;
    const auto members = around_.members();
    const auto* const present = find(members, server.id);
    const bool is_done =
        present != nullptr && (!votes || present->member.role == MemberRole::voter);
    if (is_done || now >= until) return replacement_.reset();
    // The promotion is refused until the server has caught up. That is expected, so do not log it.
    const auto kind = present == nullptr ? Kind::add : Kind::promote;
    order({kind, number(server.id), server.address}, [](const auto&) {});
}

}  // namespace coord
