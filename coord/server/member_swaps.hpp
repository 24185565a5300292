#pragma once
// Gives the vote of a dead or retiring server to a stand-by, and then removes that server.
//
// Fed by:  MemberUpkeep, on the leader.
// Thread:  coord. No socket, no clock.
// Holds:   the stand-by gets its vote before the other server loses its own, so there are never
//          fewer voters. There is one swap at a time. It begins with a plan, which only a leader
//          with a majority can commit. A server is dead once one leader has not reached it for
//          `replace_after`.

#include "coord/base/membership.hpp"
#include "coord/raft/replica.hpp"
#include "coord/server/member_plans.hpp"

#include <chrono>
#include <map>
#include <optional>
#include <string>
#include <vector>

namespace coord {

using MemberList = std::vector<MemberStatus>;

// These return null if there is no such member.
const MemberStatus* find_member(const MemberList& members, MemberId id);
const MemberStatus* find_member(const MemberList& members, const std::string& address);
std::size_t voters_among(const MemberList& members);
// Whether this is a stand-by that could vote at once.
bool has_caught_up(const MemberStatus& standby, const MemberList& members);

class MemberSwaps {
public:
    using Time = std::chrono::steady_clock::time_point;
    // The plan of a removed server stays for this long, so that the agents cannot miss it.
    static constexpr std::chrono::minutes removal_told_for{10};

    explicit MemberSwaps(Healing healing) : healing_(healing) {}

    // Call it at every tick: with the members on the leader, and without any elsewhere.
    void watch(const MemberList& members, Time now);
    // Drops the plans of swaps that are void, and adds one for a dead server.
    void revise(MemberPlans& plans, const MemberList& members, Time now);

private:
    void plan_for_dead(MemberPlans& plans, const MemberList& members, Time now) const;

    const Healing healing_;
    std::map<MemberId, Time> unreachable_since_;
    std::map<MemberId, Time> removed_since_;
};

// Adds the plan for an operator's order to replace a server. Returns why it cannot.
std::string plan_swap(MemberPlans& plans,
                      const MemberList& members,
                      const MembershipOrder& order,
                      const Healing& healing);
// Returns the next step of the swap that is planned.
std::optional<MembershipOrder> next_in_swap(const MemberPlans& plans, const MemberList& members);

}  // namespace coord
