#pragma once
// Tries whether a container listens on its TCP port.
//
// Fed by:  ContainerServices, with the probes of FollowedContainers.
// Thread:  the one that runs `io`.
// Holds:   an engine's proxy accepts every connection, so its word alone never counts. Where the
//          container can be reached directly, its program sees no connection.
// Fails:   PortState::unclear.

#include "coord/base/async.hpp"
#include "modules/containers/followed_containers.hpp"

#include <boost/asio/io_context.hpp>

namespace agent::containers {

struct PortTrial {
    PortState state = PortState::unclear;
    bool was_seen = false;  // the program has got a connection, and may log it
    bool has_greeted =
        false;  // It speaks first, as MySQL does, which blocks a host that only hangs up.
};

coord::Task<PortTrial> try_container_port(boost::asio::io_context* io, PortProbe probe);

}  // namespace agent::containers
