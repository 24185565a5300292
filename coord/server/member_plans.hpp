#pragma once
// What the leader intends for some servers. It is replicated, so that the next leader can finish a
// change that has several steps.
//
// Fed by:  MemberUpkeep.
// Read by: ServerCore, which keeps the plans in /zookeeper/config; the agents of servers.
// Holds:   plans are comment lines there, which ZooKeeper's clients and release 0.3.0 skip. A leader
//          of that release drops them. They cannot be part of Raft's configuration: such a server
//          would refuse every snapshot that has them.
// Fails:   lines that are not plans are skipped.

#include "coord/raft/entry.hpp"

#include <cstdint>
#include <map>
#include <string>
#include <string_view>

namespace coord {

struct MemberPlan {
    // invited: gets a vote if the number of voters stays odd. demoted: an operator took its vote.
    // dead, retiring: the leader or an operator has decided to remove it. replaced, retired: the
    // same after the removal, so that the agents take its key off their list.
    enum class Goal : std::uint8_t {
        standby,
        voter,
        invited,
        demoted,
        dead,
        retiring,
        replaced,
        retired
    };

    Goal goal{};
    // Set until it has been added in place of a lost member. For one that is to be removed, it is
    // the address of the member that gets its vote.
    std::string address = {};

    [[nodiscard]] bool is_leaving() const { return goal == Goal::dead || goal == Goal::retiring; }
    [[nodiscard]] bool has_left() const { return goal == Goal::replaced || goal == Goal::retired; }

    bool operator==(const MemberPlan&) const = default;
};

using MemberPlans = std::map<MemberId, MemberPlan>;

// Returns a line for each plan: "#plan 00000000000000a7 voter 10.0.0.3:2888\n".
std::string format_plans(const MemberPlans& plans);
MemberPlans parse_plans(std::string_view lines);

}  // namespace coord
