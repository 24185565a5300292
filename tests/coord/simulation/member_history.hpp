#pragma once
// One simulated history of servers that change their members without an operator: a server loses
// its disk, or servers are invited, while leaders fail between any two steps.
//
// Holds:   after the faults, the cluster has exactly the intended voters and stand-bys within a
//          limited time, and no plan is left that could change them.
// Fails:   throws Violation.

#include "tests/coord/simulation/simulated_server.hpp"
#include "tests/support/simulated_faults.hpp"

#include <map>
#include <vector>

namespace coord {

class MemberHistory {
public:
    explicit MemberHistory(SimulatedWorld& world);

    void run();

private:
    class Keeper;

    void lose_disk();
    void invite(std::size_t count);
    void demote();
    void depose(SimulatedCluster::Seat& leader, MemberId about);
    void run_for(SimulatedTime time);
    void settle();
    [[nodiscard]] bool is_as_intended() const;

    SimulatedWorld& world_;
    RaftRecord raft_;
    TreeModel model_;
    SessionContacts contacts_;
    ServerRecords records_{raft_, model_, contacts_};
    ClientNetwork network_;
    SimulatedCluster cluster_;
    SimulatedFaults faults_;
    const bool invites_;
    std::vector<Member> newcomers_;  // started without a cluster
    std::map<MemberId, MemberRole> intended_;
    bool is_calm_ = true;
};

}  // namespace coord
