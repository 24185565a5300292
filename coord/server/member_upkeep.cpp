#include "coord/server/member_upkeep.hpp"

#include "coord/base/log.hpp"

#include <algorithm>
#include <utility>

namespace coord {
namespace {

using Kind = MembershipOrder::Kind;
using Goal = MemberPlan::Goal;
using Verdict = MembershipAnswer::Verdict;

bool is_address_taken(const MemberList& members, const std::string& address) {
    return find_member(members, address) != nullptr;
}

Goal goal_of(const MemberPlans& plans, const Member& member) {
    if (member.role == MemberRole::voter) return Goal::voter;
    const auto plan = plans.find(member.id);
    return plan == plans.end() || plan->second.is_leaving() ? Goal::standby : plan->second.goal;
}

}  // namespace

MemberUpkeep::MemberUpkeep(Surroundings surroundings)
    : around_(std::move(surroundings)), swaps_(around_.healing) {}

void MemberUpkeep::tick(Time now) {
    const auto standing = around_.standing();
    if (standing.role != Role::leader) lost_since_.clear();
    swaps_.watch(standing.role == Role::leader ? around_.members() : MemberList(), now);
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
    const auto loss = settled_loss(now);
    const auto plans = around_.plans();
    if (!plans) return;
    auto revised = revise(*plans, loss);
    swaps_.revise(revised, around_.members(), now);
    if (revised != *plans) return around_.write_plans(std::move(revised));
    if (now < retry_at_) return;
    auto next = next_in_swap(*plans, around_.members());
    if (next && next->kind == Kind::remove && MemberId{next->member} == around_.self().id) {
        retry_at_ = now + retry;
        return around_.hand_over();  // Otherwise there would be no leader until an election.
    }
    // A promotion comes first: the next removal may need that vote.
    if (!next) next = next_promotion(*plans);
    if (!next) next = next_addition(*plans);
    if (!next) return loss ? remove_lost(*loss, now) : void();
    retry_at_ = now + step_interval;
    order(std::move(*next), [this](const MembershipAnswer& answer) {
        if (answer.verdict != Verdict::done) log_refusal(answer.why);
    });
}

MembershipAnswer MemberUpkeep::replace(const MembershipOrder& order) const {
    MembershipAnswer answer;
    auto plans = around_.plans();
    answer.why = plans ? plan_swap(*plans, around_.members(), order, around_.healing)
                       : "try again in a moment";
    if (!answer.why.empty())
        answer.verdict = plans ? Verdict::refused : Verdict::unavailable;
    else
        around_.write_plans(std::move(*plans));
    return answer;
}

std::size_t MemberUpkeep::voters_wanted() const {
    return around_.healing.voters == 0 ? voters_enough : around_.healing.voters;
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
    const auto* const known = find_member(members, self.id);
    const bool has_moved =
        known != nullptr && !self.address.empty() && known->member.address != self.address;
    if (!has_moved) return {};
    return MembershipOrder{Kind::relocate, number(self.id), self.address};
}

std::vector<MemberUpkeep::Loss> MemberUpkeep::losses() const {
    std::vector<Loss> all;
    const auto members = around_.members();
    for (const auto& found : around_.waiting()) {
        for (const auto& [member, connected, match, is_full] : members) {
            const bool is_lost = member.address == found.address &&
                                 find_member(members, found.id) == nullptr && !connected;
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

// Returns the invited servers that can be added.
std::vector<Member> MemberUpkeep::newcomers() const {
    auto servers = around_.invited ? around_.invited() : std::vector<Member>();
    const auto members = around_.members();
    std::erase_if(servers, [&](const Member& one) {
        return find_member(members, one.id) != nullptr || is_address_taken(members, one.address);
    });
    return servers;
}

// MemberSwaps judges the plans of its own.
bool MemberUpkeep::is_over(MemberId id, const MemberPlan& plan) const {
    if (plan.is_leaving() || plan.has_left()) return false;
    const auto members = around_.members();
    const auto* const known = find_member(members, id);
    if (known == nullptr) return plan.address.empty() || is_address_taken(members, plan.address);
    const auto voters = voters_among(members);
    const bool has_enough = voters >= voters_wanted();
    if (known->member.role == MemberRole::voter || plan.goal == Goal::standby) return true;
    if (plan.goal == Goal::voter)
        return around_.healing.voters > 0 && has_enough && voters % 2 == 1;
    return plan.goal == Goal::invited && has_enough;
}

// Drops the plans that are fulfilled or void, and adds those for the next steps. A single voter
// always gets more voters, because losing it would be the end of the cluster.
MemberPlans MemberUpkeep::revise(MemberPlans plans, const std::optional<Loss>& loss) const {
    const auto members = around_.members();
    const auto voters = voters_among(members);
    const bool wants_voters = voters < voters_wanted();
    std::erase_if(plans, [&](const auto& entry) { return is_over(entry.first, entry.second); });
    for (const auto& [member, connected, match, is_full] : members) {
        const auto plan = plans.find(member.id);
        if (plan != plans.end() && plan->second.is_leaving()) continue;
        // Without its address, a server stays out if an operator removes it.
        if (plan != plans.end()) plan->second.address.clear();
        if (!around_.invited || goal_of(plans, member) == Goal::voter) continue;
        if (voters == 1 && wants_voters)
            plans[member.id] = {Goal::invited};
        else if (around_.had_vote(member.id))
            plans.try_emplace(member.id, MemberPlan{Goal::demoted});
        else if (wants_voters && around_.healing.voters > 0)
            plans.try_emplace(member.id, MemberPlan{Goal::invited});
    }
    for (const auto& server : newcomers())
        if (wants_voters) plans.try_emplace(server.id, MemberPlan{Goal::invited});
    if (loss) plans[loss->found.id] = {goal_of(plans, loss->lost), loss->found.address};
    return plans;
}

void MemberUpkeep::remove_lost(const Loss& loss, Time now) {
    retry_at_ = now + retry;
    order({Kind::remove, number(loss.lost.id), {}}, [this, loss](const MembershipAnswer& answer) {
        if (answer.verdict != Verdict::done) return log_refusal(answer.why);
        logger("coord.members")
            .warn("replacing a server that has lost its data address={} old={:016x} new={:016x}",
                  loss.lost.address,
                  number(loss.lost.id),
                  number(loss.found.id));
        retry_at_ = {};
    });
}

std::optional<MembershipOrder> MemberUpkeep::next_addition(const MemberPlans& plans) const {
    const auto members = around_.members();
    for (const auto& [id, plan] : plans) {
        if (!plan.address.empty() && !is_address_taken(members, plan.address))
            return MembershipOrder{Kind::add, number(id), plan.address};
    }
    const auto invited = newcomers();
    if (invited.empty() || !losses().empty()) return {};
    return MembershipOrder{Kind::add, number(invited.front().id), invited.front().address};
}

// The successor of a voter gets its vote. Invited servers get theirs once two have caught up, one
// right after the other, so that the number of voters stays odd. If that number is even, any
// stand-by of an invited cluster will do, unless it was demoted.
std::optional<MembershipOrder> MemberUpkeep::next_promotion(const MemberPlans& plans) const {
    const auto members = around_.members();
    const auto voters = voters_among(members);
    std::vector<MemberId> ready;
    for (const auto& status : members) {
        if (!has_caught_up(status, members)) continue;
        const auto& member = status.member;
        const auto goal = goal_of(plans, member);
        if (goal == Goal::voter) return MembershipOrder{Kind::promote, number(member.id), {}};
        const bool completes = voters % 2 == 0 && goal != Goal::demoted;
        if (completes || goal == Goal::invited) ready.push_back(member.id);
    }
    const bool awaits_successor = std::any_of(plans.begin(), plans.end(), [&](const auto& entry) {
        const auto* const known = find_member(members, entry.first);
        return entry.second.goal == Goal::voter && (known == nullptr || known->connected);
    });
    const std::size_t needed = voters % 2 == 0 ? 1 : 2;
    if (!around_.invited || awaits_successor || ready.size() < needed) return {};
    return MembershipOrder{Kind::promote, number(ready.front()), {}};
}

}  // namespace coord
