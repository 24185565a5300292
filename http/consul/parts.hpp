#pragma once
// The parts of the agent behind Consul's routes for administrators: tokens, hosts and the core.
//
// Fed by:  main.
// Thread:  agent.

#include "coord/base/membership.hpp"
#include "coord/base/result.hpp"
#include "coord/base/saved_snapshot.hpp"
#include "http/server/message.hpp"

#include <functional>
#include <string>

namespace agent::overview {
class HostKeeper;
}
namespace agent::rights {
class AclStore;
}

namespace http {

// Operators' access to the embedded core. All are empty if there is none.
struct CoreDoor {
    std::function<coord::Task<coord::MembershipAnswer>(coord::MembershipOrder)> order = {};
    std::function<coord::Task<coord::Result<coord::SavedSnapshot>>()> save_snapshot = {};
    std::function<coord::Task<std::string>()> ask_for_lack = {};  // see coord::Server
};

struct AdminParts {
    agent::rights::AclStore& acl;
    agent::overview::HostKeeper& hosts;
    CoreDoor core;
};

using AdminApi = ApiWith<AdminParts>;

}  // namespace http
