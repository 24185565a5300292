#pragma once
// The addresses and ports at which clients connect to an instance.
//
// Thread:  any; pure functions.
// Holds:   an instance without a port, or with a hostname instead of an address, has no endpoint. An
//          IPv4 address is never in IPv6 form.

#include "agent/base/host/sockets.hpp"
#include "agent/discovery/catalog/instance_view.hpp"

#include <cstdint>
#include <set>
#include <string>
#include <vector>

namespace agent::connections {

std::vector<host::Endpoint> endpoints_at(const catalog::InstanceView& instance, std::uint16_t port);
// Those of its port, and of its named ports.
std::vector<host::Endpoint> endpoints_of(const catalog::InstanceView& instance);
// Whether `endpoints` has one of those of its port.
bool is_among(const catalog::InstanceView& instance, const std::set<host::Endpoint>& endpoints);

std::string format_endpoint(const host::Endpoint& endpoint);

}  // namespace agent::connections
