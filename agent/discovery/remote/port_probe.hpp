#pragma once
// Tries a few ports of another site's instances.
//
// Fed by:  SiteKeeper.
// Thread:  agent.
// Holds:   it only connects, and only to IP addresses of instances that were in service.

#include "agent/base/host/prober.hpp"
#include "agent/base/net/endpoint.hpp"
#include "agent/discovery/catalog/remote_tree.hpp"
#include "coord/base/async.hpp"

#include <optional>
#include <random>
#include <string_view>
#include <vector>

namespace agent::remote {

// Returns up to five. `proven` has accepted a connection before, and comes first: the others may have
// only UDP ports, or be closed to this host.
std::vector<net::HostPort> choose_ports(const catalog::RemoteTree::Services& remote,
                                        std::string_view site,
                                        const std::optional<net::HostPort>& proven,
                                        std::minstd_rand& random);

// Returns the first that accepts a connection; nothing if none does in time.
coord::Task<std::optional<net::HostPort>>
try_ports(boost::asio::io_context& io, host::Prober& prober, std::vector<net::HostPort> ports);

}  // namespace agent::remote
