#pragma once
// Orders the restarts that one change causes in a service: each waits until the earlier ones serve.
//
// Fed by:  /v1/roster/restarts, with the permits of all hosts and the catalog.
// Thread:  any; pure functions.
// Holds:   a program that dies of the change loses its permit, and may leave the catalog. So each
//          waiting restart remembers the earlier ones itself. Restarts for another change, and those
//          of instances that did not serve, hold nobody up.

#include "agent/discovery/catalog/views.hpp"
#include "agent/discovery/gate/permit.hpp"

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

namespace agent::gate {

// A program without a check of its own serves as soon as it runs, even if it is about to die.
inline constexpr std::chrono::seconds restart_proves_in{3};
inline constexpr std::size_t earlier_restarts_max = 20;

// Instances are named as by instance_name(): "web-1@host1".
struct Restart {
    std::string service;
    std::string instance;
    std::string change;                     // Permit::why
    std::vector<std::string> earlier = {};  // the last result of find_earlier_restarts()
};

// Whether the instance has served for restart_proves_in. `service` may be null.
bool has_come_back(const catalog::ServiceView* service,
                   const std::string& instance,
                   SteadyTime now);

// Returns the other instances that have begun to restart for the same change, and are not back.
std::vector<std::string> find_earlier_restarts(const Restart& restart,
                                               const AllPermits& held,
                                               const catalog::ServiceView* service,
                                               std::int64_t now_ms,
                                               SteadyTime now);

}  // namespace agent::gate
