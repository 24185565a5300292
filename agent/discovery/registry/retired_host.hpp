#pragma once
// Removes a revoked host from all answers.
//
// Fed by:  HostMembership, through main.
// Thread:  agent.
// Holds:   the host's znode says that it is drained. So agents do not hold its instances, as they
//          would for a lost host. Agents that are not running read it from /roster/drained when
//          they start. It stays there for an hour, longer than any saved catalog is valid.
// Errors:  none. It gives up after a few attempts; then the instances go like those of a lost host.

#include "agent/discovery/registry/drained.hpp"
#include "coord/base/async.hpp"
#include "coord/client/client.hpp"

#include <chrono>
#include <string>

namespace agent::registry {

// The host's own agent undoes this until it is disconnected, so the znode is checked again after
// `again_after`.
coord::Task<void> retire_host(coord::Client& client,
                              std::string node,
                              std::chrono::milliseconds again_after = std::chrono::seconds(1));

// Whether retire_host() has drained this host. Its own agent can read that only after it is
// readmitted.
bool is_revoked(const Drained& drained);
// Whether the host's znode says so, shortly before it is removed.
bool is_revoked(const NodeRecord& node);

}  // namespace agent::registry
