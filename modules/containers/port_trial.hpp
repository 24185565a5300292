#pragma once
// Tries whether a container listens on its TCP port.
//
// Fed by:  ContainerServices, with the probes of FollowedContainers.
// Thread:  the prober's.
// Holds:   an engine's proxy accepts every connection, so its word alone never counts. Where the
//          container can be reached directly, its program sees no connection.
// Fails:   PortState::unclear.

#include "agent/base/host/prober.hpp"
#include "coord/base/async.hpp"
#include "modules/containers/followed_containers.hpp"

#include <functional>

namespace agent::containers {

struct PortTrial {
    PortState state = PortState::unclear;
    bool was_seen = false;  // the program has got a connection, and may log it
    bool has_greeted =
        false;  // It speaks first, as MySQL does, which blocks a host that only hangs up.
};

// It asks `is_wanted` before each test: the address and the port of a container that has gone may
// belong to a new one.
coord::Task<PortTrial>
try_container_port(host::Prober* prober, PortProbe probe, std::function<bool()> is_wanted);

}  // namespace agent::containers
