#pragma once
// Finds a route or an address of this host in the range of virtual addresses.
//
// Fed by:  /proc/net/route, which has the main table, and the interfaces.
// Read by: Hook.
// Thread:  any; a pure function.

#include "agent/base/net/interfaces.hpp"
#include "agent/base/net/ipv4_range.hpp"

#include <istream>
#include <optional>
#include <string>

namespace agent::connections {

// Returns "the route to 10.0.0.0/8 over eth0", for example. These do not count: the default route,
// its two halves as VPNs set them, and routes that lead nowhere. Reads at most 20,000 routes.
std::optional<std::string>
find_overlap(const net::Ipv4Range& range, std::istream& routes, const net::OwnAddresses& own);

}  // namespace agent::connections
