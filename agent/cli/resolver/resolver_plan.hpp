#pragma once
// Plans the files and commands that route lookups of the agent's names to the agent.
//
// Fed by:  resolver_command.
// Thread:  any; pure functions.
// Holds:   every file begins with file_mark, so that `roster resolver remove` recognises it. Only
//          new files are written, except for /etc/resolv.conf. No command reloads systemd-networkd or
//          restarts NetworkManager: they would remove the addresses and routes of other programs.
// Fails:   returns a sentence that says what to change.
// Source:  systemd.netdev(5), systemd.network(5), resolved.conf(5), resolvectl(1), dnsmasq(8),
//          unbound.conf(5), NetworkManager.conf(5), resolv.conf(5).

#include "agent/base/config/config.hpp"
#include "agent/base/model/service.hpp"
#include "agent/base/net/endpoint.hpp"
#include "agent/cli/host_program.hpp"
#include "agent/cli/resolver/host_resolver.hpp"

#include <filesystem>
#include <map>
#include <string>
#include <string_view>
#include <vector>

namespace agent::cli {

// systemd-resolved and nss-myhostname answer the host's own name with all its addresses but those of the
// scope `host`, and getaddrinfo() puts link-local ones first. So the address for containers has that scope.
inline constexpr const char* link_address = "169.254.53.53";
// But systemd-resolved uses a link only if it has an address of a wider scope. This one is not link-local and
// has the scope `site`, so it comes last. No network has it (RFC 6890 §2.1).
inline constexpr const char* resolved_address = "192.0.0.53";

inline const Command set_link_up{"ip", "link", "set", link_name, "up"};

inline const std::filesystem::path resolv_conf_file = "/etc/resolv.conf";
inline const std::filesystem::path podman_file = "/etc/containers/containers.conf.d/90-roster.conf";
inline const std::filesystem::path manager_file =
    "/etc/NetworkManager/conf.d/90-roster-dnsmasq.conf";
inline const std::filesystem::path helper_drop_in =
    "/etc/systemd/system/roster-host.service.d/virtual.conf";

// The agent as the host's resolver uses it.
struct AgentDns {
    net::HostPort server;
    std::vector<std::string> zones;        // its domain first, then its reverse zones
    bool forwards = false;                 // it forwards other names, to configured servers
    std::string on_port_53 = {};           // its best address with that port; empty: none
    std::vector<std::string> listen = {};  // as configured
    config::DnsForwardConfig forward = {};
};

// Keys of the agent's configuration with their lists. An empty list stands for `true`.
using AgentSettings = std::map<std::string, std::vector<std::string>>;
inline constexpr const char* rebind_key = "dns.forward.rebind_allow";
inline constexpr const char* servers_key = "dns.forward.servers";
inline constexpr const char* timeout_key = "dns.forward.timeout";  // Its list has one item.
std::string format_setting(const std::string& key, std::vector<std::string> items);  // in TOML

// A line of the agent's settings. It tells the servers that setup has chosen from the user's.
inline constexpr std::string_view servers_mark = "# The host's name servers at the last setup: ";
std::string mark_servers(const std::vector<std::string>& servers);

// The host's own servers. The agent must forward other names to them.
std::vector<std::string> other_servers(const AgentDns& agent, const HostFacts& host);
// Whether the agent still has the servers that setup has given it, though the host has others now.
bool has_old_servers(const AgentDns& agent, const HostFacts& host);

// Makes the agent wait for its servers as long as the host's programs have, unless the user has
// chosen a time.
void plan_timeout(const AgentDns& agent, const HostFacts& host, AgentSettings& settings);

struct HostFile {
    std::filesystem::path path;  // absolute, on the host
    std::string text;
};

struct ResolverPlan {
    std::filesystem::path needs;  // a directory that exists if the program is installed
    std::vector<HostFile> files;
    std::vector<Command> commands;  // to run after writing the files
    std::vector<std::string> notes;
    AgentSettings settings;  // that the agent lacks, and needs first
    std::string nameserver;  // the agent's address, if it replaces the host's name servers
};

// The address for resolvers on this host: the agent's loopback address, if it has one.
Parsed<AgentDns> agent_dns(const config::Config& config);

// The reverse zones of a prefix: 1.10.in-addr.arpa for "10.1.0.0/16"; two zones for "10.0.0.0/7".
std::vector<std::string> reverse_zones(std::string_view prefix);

Parsed<ResolverPlan> make_plan(HostResolver resolver, const AgentDns& agent, const HostFacts& host);

// Creates the link with an address that containers can ask.
ResolverPlan plan_container_link(const HostFacts& host);

// Whether a file of setup creates the link as releases before 0.6.0 did.
bool is_old_link_file(const std::filesystem::path& path, std::string_view text);

// Switches [connections] on in the file `settings`, and gives the root helper its privileges.
ResolverPlan plan_virtual(const std::filesystem::path& settings, bool has_helper);

// The commands to run before and after removing `files`.
struct RemovalPlan {
    std::vector<Command> before;
    std::vector<Command> after;
    std::vector<Command> told;  // for the user to run: they affect other programs' services
};

// Every file that a plan may write, except resolv.conf and the agent's settings.
std::vector<std::filesystem::path> planned_files();
RemovalPlan make_removal(const std::vector<std::filesystem::path>& files, bool has_link = true);

}  // namespace agent::cli
