#pragma once
// The parts of the agent behind the API, by the group of routes that uses them.
//
// Fed by:  main.
// Read by: the route table, which gives each handler only its group.
// Thread:  agent.

#include "agent/cluster/authority/cluster_door.hpp"
#include "http/consul/parts.hpp"
#include "http/extensions.hpp"
#include "http/roster/parts.hpp"
#include "http/server/stores.hpp"

namespace http {

struct AgentParts {
    Stores stores;  // for all groups
    AdminParts admin;
    agent::authority::ClusterDoor cluster;
    SinkParts sinks;
    StatusParts status;
    SiteParts site;
    Extensions extensions;
};

}  // namespace http
