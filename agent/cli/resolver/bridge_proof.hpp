#pragma once
// Asks the agent from the networks of running containers, because a firewall may stop only them.
//
// Fed by:  container_setup and kept_names, with the containers' processes.
// Thread:  main's, which enters each network namespace for the time of its queries.
// Holds:   runs nothing in a container. Asks only from containers on the engine's bridges.
// Fails:   skips a container that it cannot enter. Only root can enter one.

#include "agent/cli/resolver/container_dns.hpp"

#include <string>
#include <vector>

namespace agent::cli {

struct BridgeProof {
    bool is_tested = false;  // from at least one container
    std::string fault;       // what is blocked, and what to do; empty: nothing
};

// Looks up `name` on port 53 of `server`, over UDP and TCP. Any response counts.
BridgeProof prove_bridges(ContainerEngine engine,
                          const std::vector<std::string>& pids,
                          const std::string& server,
                          const std::string& name);

// Says how to open port 53 of `server` on this bridge.
std::string advise_on_firewall(const std::string& bridge, const std::string& server);

}  // namespace agent::cli
