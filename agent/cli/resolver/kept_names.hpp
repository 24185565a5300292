#pragma once
// Tests that the host and its containers still find the names that they found before the setup.
//
// Fed by:  resolver_setup and container_setup, around their changes; resolver_command, for `status`.
// Thread:  main's, which waits for the answers.
// Holds:   asks only the host's own name servers and the agent. Nobody can list all names, so it
//          tries those that the host's files suggest, and checks the settings for the rest.
// Fails:   a sentence that says what to do.

#include "agent/cli/resolver/bridge_proof.hpp"
#include "agent/cli/resolver/container_dns.hpp"
#include "agent/cli/resolver/setup_steps.hpp"
#include "coord/base/fallible.hpp"

#include <string>
#include <vector>

namespace agent::cli {

struct KnownName {
    std::string name;
    std::string type;  // "A"
};

// The names for which the host's earlier servers have records.
std::vector<KnownName> find_known_names(const ResolverSetup& setup);
// Asks these servers as a program would.
coord::Fallible prove_known_names(const std::vector<KnownName>& known,
                                  const std::vector<std::string>& servers);

// Fails unless the agent on port 53 of this address can take the place of the host's servers.
coord::Fallible prove_server(const ResolverSetup& setup, const std::string& address);

// Whether setup has made this engine's containers ask the agent.
bool is_connected(ContainerEngine engine, const ResolverOptions& options);

// Whether the engine is installed, and has no name servers of its own.
bool copies_resolv_conf(ContainerEngine engine, const ResolverOptions& options);
// Whether Docker runs, or Podman is installed. Ask no other engine: a question may start Docker.
bool has_engine(ContainerEngine engine);
// The engine's macvlan and ipvlan networks. Their containers cannot reach this host.
Parsed<std::vector<std::string>> find_isolated_networks(ContainerEngine engine);

// Asks the agent on port 53 of `address` from the engine's running containers.
BridgeProof prove_from_containers(const ResolverSetup& setup,
                                  ContainerEngine engine,
                                  const std::string& address);

// Fails if containers or pods would lose their name servers by the setup of this resolver.
coord::Fallible check_containers(const ResolverSetup& setup, HostResolver resolver);

// Enables roster.service if it runs but would not start at the next boot.
coord::Fallible enable_agent(const Console& console);

// Says which of the site's names the agent's reverse zones hide.
void tell_of_reverse_zones(const ResolverSetup& setup);

// Fails with the names that a host that has been set up, or its containers, no longer find.
coord::Fallible check_kept_names(const ResolverSetup& setup, const AgentDns& agent);

}  // namespace agent::cli
