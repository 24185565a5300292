#pragma once
// Proves that a setup has left the host's addresses, routes, rules and own name as they were.
//
// Fed by:  resolver_setup and container_setup, around their changes; resolver_command, for `status`.
// Thread:  main's, which waits for `ip` and `getent`. The compare_ functions are pure.
// Holds:   only losses count, because other programs add entries all the time. Roster's own link
//          does not count.
// Fails:   with a sentence that names what is lost.

#include "coord/base/fallible.hpp"

#include <set>
#include <string>
#include <string_view>
#include <vector>

namespace agent::cli {

struct HostNetwork {
    std::set<std::string> entries;      // "route 10.9.0.0/16 via 10.1.2.1 dev eth0"
    std::vector<std::string> own_name;  // its addresses, in the order in which programs get them
};

HostNetwork look_at_network();
std::vector<std::string> look_up_own_name();

// Reads the output of `ip -oneline KIND show`. Leaves out what comes and goes by itself.
std::set<std::string> read_network_entries(const std::string& kind, std::string_view text);

coord::Fallible compare_own_name(const std::vector<std::string>& before,
                                 const std::vector<std::string>& after);
coord::Fallible compare_networks(const HostNetwork& before, const HostNetwork& after);

// Compares the host as it is now with `before`.
coord::Fallible prove_network(const HostNetwork& before);

}  // namespace agent::cli
