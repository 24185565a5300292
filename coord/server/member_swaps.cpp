// Tested by: tests/system/replaced_servers_test.py
// Its rules are tested in tests/coord/server/member_upkeep_test.cpp.
#include "coord/server/member_swaps.hpp"

#include "coord/base/log.hpp"
#include "coord/base/membership.hpp"
#include "coord/raft/configuration.hpp"
#include "coord/raft/entry.hpp"
#include "coord/raft/replica.hpp"
#include "coord/server/member_orders.hpp"
#include "coord/server/member_plans.hpp"

#include <algorithm>
#include <cstddef>
#include <map>
#include <optional>
#include <string>
#include <utility>

namespace coord {
namespace {

using Goal = MemberPlan::Goal;

bool votes(const MemberStatus& status) { return status.member.role == MemberRole::voter; }

bool is_swapping(const MemberPlans::value_type& entry) { return entry.second.is_leaving(); }

// Once the successor has its vote, the swap is completed.
bool is_void(const MemberPlan& plan, const MemberStatus& leaving, const MemberList& members) {
    const auto* const successor = find_member(members, plan.address);
    if (successor != nullptr && votes(*successor)) return false;
    if (plan.goal == Goal::dead && leaving.connected) return true;
    return votes(leaving) && (successor == nullptr || !successor->connected);
}

}  // namespace

const MemberStatus* find_member(const MemberList& members, MemberId id) {
    const auto at = std::ranges::find(members, id, [](const auto& one) { return one.member.id; });
    return at == members.end() ? nullptr : &*at;
}

const MemberStatus* find_member(const MemberList& members, const std::string& address) {
    const auto has_it = [&](const MemberStatus& one) { return one.member.address == address; };
    const auto at = std::ranges::find_if(members, has_it);
    return at == members.end() ? nullptr : &*at;
}

std::size_t voters_among(const MemberList& members) {
    return static_cast<std::size_t>(std::ranges::count_if(members, votes));
}

bool has_caught_up(const MemberStatus& standby, const MemberList& members) {
    const auto last = std::ranges::max(members, {}, &MemberStatus::match).match;
    return standby.member.role == MemberRole::standby && standby.connected &&
           standby.match != Index{0} &&
           number(standby.match) + MemberOrders::lag_max > number(last);
}

void MemberSwaps::watch(const MemberList& members, Time now) {
    const auto before = std::exchange(unreachable_since_, {});
    for (const auto& [member, connected, match, is_full] : members) {
        if (connected) continue;
        const auto known = before.find(member.id);
        unreachable_since_[member.id] = known == before.end() ? now : known->second;
    }
    if (members.empty()) removed_since_.clear();
}

void MemberSwaps::revise(MemberPlans& plans, const MemberList& members, Time now) {
    for (auto& [id, plan] : plans) {
        if (plan.is_leaving() && find_member(members, id) == nullptr)
            plan = {plan.goal == Goal::dead ? Goal::replaced : Goal::retired};
    }
    std::erase_if(plans, [&](const auto& entry) {
        const auto& [id, plan] = entry;
        const auto* const known = find_member(members, id);
        if (plan.is_leaving()) return is_void(plan, *known, members);
        if (!plan.has_left()) return false;
        const auto since = removed_since_.try_emplace(id, now).first->second;
        return known != nullptr || now - since >= removal_told_for;
    });
    std::erase_if(removed_since_, [&](const auto& entry) { return !plans.contains(entry.first); });
    if (healing_.voters > 0 && std::ranges::none_of(plans, is_swapping))
        plan_for_dead(plans, members, now);
}

void MemberSwaps::plan_for_dead(MemberPlans& plans, const MemberList& members, Time now) const {
    const auto successor = std::ranges::find_if(members, [&](const MemberStatus& one) {
        const auto plan = plans.find(one.member.id);
        const bool is_demoted = plan != plans.end() && plan->second.goal == Goal::demoted;
        return has_caught_up(one, members) && !one.is_full && !is_demoted;
    });
    for (const auto& [id, since] : unreachable_since_) {
        const auto& dead = *find_member(members, id);
        if (now - since < healing_.replace_after || (votes(dead) && successor == members.end()))
            continue;
        plans[id] = {Goal::dead, votes(dead) ? successor->member.address : std::string()};
        return logger("coord.members")
            .warn("removing a dead server address={} successor={}",
                  dead.member.address,
                  votes(dead) ? successor->member.address : "none");
    }
}

std::string plan_swap(MemberPlans& plans,
                      const MemberList& members,
                      const MembershipOrder& order,
                      const Healing& healing) {
    const auto* const old = find_member(members, MemberId{order.member});
    const auto* const successor = find_member(members, order.address);
    if (old == nullptr || successor == nullptr || old == successor)
        return "both servers must be members of the core: 'roster servers' lists them";
    const auto swap = std::ranges::find_if(plans, is_swapping);
    if (swap != plans.end() && swap->first != old->member.id)
        return "another server is being replaced: try again in a moment";
    if (swap != plans.end()) {
        swap->second.goal = Goal::retiring;
        return {};
    }
    const auto voters = voters_among(members);
    const bool has_spare_vote =
        voters % 2 == 0 && voters > (healing.voters == 0 ? 3 : healing.voters);
    if (votes(*old) && votes(*successor) && !has_spare_vote)
        return "the new server votes already, so the core would have fewer voters: name a "
               "stand-by, or use 'roster servers remove'";
    plans[old->member.id] = {Goal::retiring, order.address};
    return {};
}

std::optional<MembershipOrder> next_in_swap(const MemberPlans& plans, const MemberList& members) {
    const auto swap = std::ranges::find_if(plans, is_swapping);
    if (swap == plans.end()) return std::nullopt;
    const auto* const successor = find_member(members, swap->second.address);
    if (votes(*find_member(members, swap->first)) && !votes(*successor))
        return MembershipOrder{MembershipOrder::Kind::promote, number(successor->member.id), {}};
    return MembershipOrder{MembershipOrder::Kind::remove, number(swap->first), {}};
}

}  // namespace coord
