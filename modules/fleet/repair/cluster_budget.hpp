#pragma once
// The budgets of the cluster: one instance of a service at a time, and a share of all hosts. They
// hold for instances that do not serve, which the gate's own rule lets pass.
//
// Fed by:  Repairer, through the gate, with the permits of all hosts.
// Thread:  any; a pure function.

#include "agent/discovery/gate/permit.hpp"

#include <cstddef>
#include <string>

namespace agent::repair {

struct WantedRepair {
    std::string service;  // in lower case; empty: the host itself
    std::size_t hosts_max = 1;
    bool may_harm = false;  // it waits while the repair of another instance has not helped
};

// Returns why `node` must wait; empty: it need not.
std::string
find_obstacle(const gate::AllPermits& all, const std::string& node, const WantedRepair& wanted);

}  // namespace agent::repair
