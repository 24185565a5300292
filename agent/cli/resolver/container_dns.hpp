#pragma once
// Finds out where the name lookups of containers go, and plans how they reach the agent.
//
// Fed by:  resolver_setup and resolver_findings, with files of the host.
// Thread:  any; only host_addresses() looks at the host itself.
// Holds:   the containers' server is never a loopback address, which is the container itself.
// Fails:   returns a sentence.
// Source:  dockerd(8), which reads `dns` only when it starts, and not if it has the flag --dns too;
//          containers.conf(5), whose folder containers.conf.d Podman has read since 4.0.

#include "agent/base/config/config.hpp"
#include "agent/base/model/service.hpp"
#include "agent/cli/resolver/resolver_plan.hpp"

#include <filesystem>
#include <string>
#include <string_view>
#include <vector>

namespace agent::cli {

enum class ContainerEngine { docker, podman };

std::string_view name_of(ContainerEngine engine);  // "docker", as --for takes it

inline const std::filesystem::path docker_file = "/etc/docker/daemon.json";
inline const std::filesystem::path docker_copy = docker_file.string() + ".before-roster";

struct HostAddress {
    std::string link;  // "docker0"
    std::string address;
    unsigned short prefix_bits = 16;

    bool operator==(const HostAddress&) const = default;
};

// The IPv4 addresses of this host, without loopback.
std::vector<HostAddress> host_addresses();

// Whether an IPv4 address is in one of these networks.
bool is_in(const std::vector<std::string>& prefixes, const std::string& address);

// Returns the engine's bridge behind which a container has this address. Empty if there is none,
// or if the address is the host's own.
std::string find_bridge(ContainerEngine engine,
                        const std::vector<HostAddress>& host,
                        const std::string& address);

struct ContainerServer {
    std::string address;     // where containers reach the agent, always on port 53
    AgentSettings settings;  // that the agent lacks for this
};
ContainerServer find_container_server(ContainerEngine engine,
                                      const config::Config& config,
                                      const std::vector<HostAddress>& host);

// The servers in the engine's configuration. Fails if its file cannot be read.
struct EngineDns {
    bool is_there = false;  // the engine, or a configuration for it
    std::vector<std::string> servers;
    std::string fault;
};
EngineDns look_at(ContainerEngine engine, const std::filesystem::path& root);
// Whether a system folder below `root` has this program.
bool has_program(const std::filesystem::path& root, const char* name);

// daemon.json with `server` as its only DNS server; containers.conf with nothing else.
Parsed<std::string> docker_text(std::string_view daemon_json, const std::string& server);
std::string podman_text(const std::string& server);
// Whether containers in networks of their own still find each other by name, given the output of
// `podman --version`. Before 4.4, dns_servers took the place of the network's server.
bool keeps_container_names(std::string_view version);
// daemon.json without what docker_text() did, also if other keys have changed since. `before` is the
// file as it was; empty: there was none.
Parsed<std::string> restore_docker_text(std::string_view daemon_json, std::string_view before);

}  // namespace agent::cli
