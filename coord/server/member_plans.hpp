#pragma once
// What the leader intends for some servers. It is replicated, so that the next leader can finish a
// change that has several steps.
//
// Fed by:  MemberUpkeep.
// Read by: ServerCore, which keeps the plans in /zookeeper/config.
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
    enum class Goal : std::uint8_t { standby, voter, invited, demoted };

    Goal goal{};
    std::string address = {};  // set until it has been added in place of a lost member

    bool operator==(const MemberPlan&) const = default;
};

using MemberPlans = std::map<MemberId, MemberPlan>;

// Returns a line for each plan: "#plan 00000000000000a7 voter 10.0.0.3:2888\n".
std::string format_plans(const MemberPlans& plans);
MemberPlans parse_plans(std::string_view lines);

}  // namespace coord
