#pragma once
// One simulated history of servers and of machines that follow a subtree: faults of every kind, slow
// readers, then a restart of one server after the other. Some servers and clients have no feeds.
//
// Holds:   the properties of TreeFollower hold after each step. In the end,
//          every follower has the newest state within a limited time.
// Fails:   throws Violation.

#include "tests/coord/simulation/simulated_server.hpp"
#include "tests/coord/simulation/tree_follower.hpp"
#include "tests/coord/simulation/virtual_time.hpp"
#include "tests/support/simulated_faults.hpp"

#include <memory>
#include <vector>

namespace coord {

class FollowerHistory {
public:
    explicit FollowerHistory(SimulatedWorld& world);

    void run();

private:
    [[nodiscard]] ServerOptions draw_options();
    void disturb_followers();
    void restart_one_by_one();
    void run_for(SimulatedTime time);
    template <class Condition>
    void run_to(Condition condition, const char* what);

    SimulatedWorld& world_;
    VirtualTime time_{world_};
    RaftRecord raft_;
    TreeModel model_;
    SessionContacts contacts_;
    ServerRecords records_{raft_, model_, contacts_};
    ClientNetwork network_{world_};
    SimulatedCluster cluster_;
    SimulatedFaults faults_{cluster_};
    std::vector<std::unique_ptr<TreeFollower>> followers_;
    bool is_calm_ = false;
};

}  // namespace coord
