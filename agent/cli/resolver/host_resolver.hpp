#pragma once
// Finds out which program resolves names on this host, from its configuration and processes.
//
// Fed by:  resolver_command, with the files of the host or of an image.
// Read by: resolver_plan, resolver_command, resolver_status.
// Thread:  main's. detect() is pure.
// Fails:   a file that cannot be read counts as missing.

#include "agent/base/config/host_dns.hpp"

#include <filesystem>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

namespace agent::cli {

// The first line of every file that `roster resolver setup` writes.
inline constexpr std::string_view file_mark =
    "# Written by 'roster resolver setup'; 'roster resolver remove' takes it away.\n";

// The agent's address in resolv.conf, unless it listens on port 53 already.
inline constexpr const char* default_nameserver = "127.0.0.2";

// The link that systemd-resolved uses, and the unit that creates it only for containers.
inline constexpr const char* link_name = "roster0";
inline const std::filesystem::path link_unit_file = "/etc/systemd/system/roster-link.service";

// The copy of /etc/resolv.conf from before `roster resolver setup`.
inline const std::filesystem::path resolv_conf_copy = config::earlier_resolv_conf;

enum class HostResolver { systemd_resolved, network_manager, dnsmasq, unbound, resolv_conf };

// "systemd-resolved", "networkmanager", "dnsmasq", "unbound", "resolv.conf": as --for takes them.
std::string_view name_of(HostResolver resolver);
std::optional<HostResolver> parse_host_resolver(std::string_view text);
std::vector<std::string> host_resolver_names();

struct HostFacts {
    std::string resolv_conf;
    std::string resolv_conf_link;  // the target of /etc/resolv.conf, if it is a link
    std::optional<std::string> resolv_conf_before;  // the copy that setup has kept
    std::string agent_settings;                     // the file that setup has written for the agent
    bool has_nss_resolve = false;                   // nsswitch.conf uses systemd-resolved directly
    std::set<std::string> programs;  // known ones that run: "systemd-resolved", "dnsmasq", …
    std::vector<std::string> agent_addresses = {default_nameserver};  // that setup may have chosen
    bool is_image = false;                                            // nothing runs there
    bool has_link = false;                                            // link_name exists
    bool has_link_unit = false;     // setup has written link_unit_file
    bool has_resolvconf = false;    // resolvconf or openresolv is installed
    bool is_stub_off = false;       // systemd-resolved does not listen on 127.0.0.53
    bool is_dns_unmanaged = false;  // NetworkManager is told not to write resolv.conf
};

// Returns the whole file; empty if it cannot be read.
std::string read_file(const std::filesystem::path& path);

// Looks at running processes; in an image, at the units that its systemd would start.
HostFacts look_at_host(const std::filesystem::path& root);

// The arguments of a running program; none if it does not run.
std::vector<std::string> arguments_of(const std::string& process);

// Whether resolv.conf names the agent because of a setup, also after edits by others.
bool is_replaced(const HostFacts& host);

// The text that resolv.conf would have without any setup, and its name servers.
std::string earlier_text(const HostFacts& host);
std::vector<std::string> earlier_servers(const HostFacts& host);

// Whether NetworkManager writes resolv.conf.
bool is_of_network_manager(const HostFacts& host);

HostResolver detect(const HostFacts& host);

}  // namespace agent::cli
