#pragma once
// Which checks of a machine without an agent other hosts run.
//
// Read by: the checkers, catalog/register, `roster register --node` and the import.
// Thread:  any; pure functions.
// Source:  consul-esm, for the key.

#include "agent/base/model/service.hpp"
#include "agent/base/net/connect.hpp"
#include "agent/base/net/target.hpp"
#include "agent/base/net/url.hpp"

namespace agent {

// With the value "true" in a node's metadata, it asks for the checks of the node and its services.
inline constexpr const char* asks_for_checks_key = "external-node";

inline bool asks_for_checks(const NodeRecord& node) {
    const auto found = node.meta.find(asks_for_checks_key);
    return found != node.meta.end() && found->second == "true";
}

// Whether another host can run the check: it only connects to an address.
inline bool runs_from_afar(const CheckDefinition& check) {
    return needs_interval(check.kind) && !runs_command(check.kind);
}

// The name or address that the check connects to; empty if it has none.
inline std::string target_host(const CheckDefinition& check) {
    if (const auto url = net::parse_url(check.http)) return url->host;
    const auto to = net::parse_target(check.tcp + check.udp + check.h2ping +
                                      check.grpc.substr(0, check.grpc.find('/')));
    return to ? to->host : std::string();
}

// Whether the check would examine the host that runs it, as far as that is known without a resolver.
inline bool targets_loopback(const CheckDefinition& check) {
    return net::spells_loopback(target_host(check));
}

}  // namespace agent
