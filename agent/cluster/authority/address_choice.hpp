#pragma once
// Chooses the address that this host publishes, if roster.toml does not set one.
//
// Fed by:  HostMembership, with the configuration, the credentials and the kernel's routes.
// Thread:  any; pure functions.
// Holds:   an agent that has nothing to do with other hosts stays on loopback. A host that has
//          joined keeps its address for as long as it has it. A server moves only within its
//          subnet, and only if other servers can tell the cluster.

#include "agent/base/config/config_fwd.hpp"
#include "agent/base/net/interfaces.hpp"
#include "agent/cluster/authority/credentials.hpp"

#include <functional>
#include <string>
#include <vector>

namespace agent::authority {

// The settings that hint at the address of a host that has not joined.
struct AddressHints {
    std::string named = {};               // the address at which its core listens
    std::vector<std::string> peers = {};  // the IP addresses of servers, beyond loopback
    bool is_open = false;                 // other hosts may use this agent, or it uses theirs
};
AddressHints find_address_hints(const config::Config& config);

struct Routes {
    net::OwnAddresses addresses;
    // Returns the source address of packets to this address, or by the default route if it is
    // empty. Empty if there is no route.
    std::function<std::string(const std::string& to)> source;
};

// These return the current address if there is no better one.
std::string
choose_address(const AddressHints& hints, const std::string& current, const Routes& routes);
// `former`: the address that it had before. It goes back there, because another network may just
// have been the only one for a moment.
std::string
choose_address(const Credentials& host, const std::string& former, const Routes& routes);

}  // namespace agent::authority
