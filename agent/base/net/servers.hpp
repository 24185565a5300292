#pragma once
// How a plain member reaches the agents that know everything.
//
// Fed by:  main, from the configuration and the host's place in its cluster.
// Read by: ServerLink.

#include "coord/base/tls_context.hpp"

#include <optional>
#include <string>
#include <vector>

namespace agent::net {

struct Servers {
    // The host's certificate, and the servers that it was told of when it joined: "10.0.0.1:2281".
    std::optional<coord::TlsOptions> certificate = {};
    std::vector<std::string> joined = {};
    // Instead of those: "http://10.0.0.1:8500".
    std::vector<std::string> urls = {};
};

}  // namespace agent::net
