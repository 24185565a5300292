#pragma once
// One simulated history of two linked sites with two servers each. Both have their trees in one core,
// below a chroot. Besides the faults of the core, links break, fall silent, and compete.
//
// Holds:   after the faults, both sites are linked, and each has stored the other's instances.
// Fails:   throws Violation.

#include "tests/coord/simulation/simulated_server.hpp"
#include "tests/coord/simulation/site_server.hpp"
#include "tests/coord/simulation/virtual_time.hpp"
#include "tests/support/simulated_faults.hpp"

#include <array>
#include <memory>
#include <vector>

namespace coord {

class SiteHistory {
public:
    explicit SiteHistory(SimulatedWorld& world);

    void run();

private:
    void keep_linked();
    void link();
    void disturb();
    void run_for(SimulatedTime time);
    template <class Condition>
    void run_to(Condition condition, const char* what);
    [[nodiscard]] bool are_equal() const;

    SimulatedWorld& world_;
    VirtualTime time_;
    RaftRecord raft_;
    TreeModel model_;
    SessionContacts contacts_;
    ServerRecords records_{raft_, model_, contacts_};
    ServerOptions options_;
    ClientNetwork network_;
    SimulatedCluster cluster_;
    SimulatedFaults faults_;
    std::vector<std::unique_ptr<SiteServer>> servers_;  // two of the east, then two of the west
    std::array<std::shared_ptr<SimulatedSiteLink>, 2> link_;  // the ends of the newest
    SimulatedTime cut_until_{};
    bool is_calm_ = false;
};

}  // namespace coord
