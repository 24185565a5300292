#pragma once
// Proves that the agent can be a resolver, and that programs of this host find its names.
//
// Fed by:  resolver_setup: the first before it changes anything, the second afterwards.
// Thread:  main's, which waits for the answers.
// Fails:   a sentence that says what to do.

#include "agent/base/net/endpoint.hpp"
#include "agent/cli/resolver/resolver_plan.hpp"
#include "agent/cli/resolver/resolver_status.hpp"
#include "coord/base/fallible.hpp"

#include <chrono>
#include <functional>
#include <string>
#include <vector>

namespace agent::cli {

struct AgentProof {
    net::HostPort server;
    std::string node_name;                    // "host1.node.roster.internal"
    std::vector<std::string> search;          // this host's search list, without the agent's domain
    std::vector<net::HostPort> present = {};  // the servers that this host asks now
};

// Asks the running agent for its own node and for a name in another domain. The latter may fail if
// the present servers have no answer either, as on a network without the internet.
coord::Fallible prove_agent(const AgentProof& proof);

// getaddrinfo in a new process: it reads the files as they are now.
Lookup ask_host_anew(const std::string& name);
// Repeats that until the name is found, for as long as `patience`.
coord::Fallible prove_host(const std::string& name, std::chrono::seconds patience);

// Asks five times a second. Returns false if `patience` has ended first.
bool repeat_until(std::chrono::seconds patience, const std::function<bool()>& is_done);

}  // namespace agent::cli
