#include "agent/cli/resolver/resolver_plan.hpp"

#include "agent/base/net/duration.hpp"
#include "agent/cli/resolver/resolv_conf.hpp"
#include "agent/cli/table.hpp"

#include <boost/asio/ip/address.hpp>
#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <charconv>
#include <chrono>
#include <cstdint>
#include <iterator>
#include <optional>

namespace agent::cli {
namespace {

namespace fs = std::filesystem;
namespace asio = boost::asio;

// Before version 252.2, systemd-resolved sends a link's queries through that link, even to
// 127.0.0.1 (systemd's issue 25397). This route delivers them. Its metric keeps other packets off it.
constexpr const char* loopback_prefix = "127.0.0.0/8";
constexpr const char* loopback_metric = "1000";

const fs::path netdev_file = "/etc/systemd/network/50-roster.netdev";
const fs::path network_file = "/etc/systemd/network/50-roster.network";
const fs::path unit_file = "/etc/systemd/system/roster-resolver.service";
const fs::path unmanaged_file = "/etc/NetworkManager/conf.d/90-roster-link.conf";
const fs::path dnsmasq_file = "/etc/dnsmasq.d/roster.conf";
const fs::path unbound_file = "/etc/unbound/unbound.conf.d/roster.conf";
const fs::path manager_dnsmasq_file = "/etc/NetworkManager/dnsmasq.d/roster.conf";
constexpr const char* resolver_unit = "roster-resolver.service";
constexpr const char* link_unit = "roster-link.service";

HostFile file(const fs::path& path, const std::string& text) {
    return {path, std::string(file_mark) + text};
}

bool is_loopback(const net::HostPort& server) {
    boost::system::error_code error;
    const auto address = asio::ip::make_address(server.host, error);
    return !error && address.is_loopback();
}

// Replaces an unspecified address by the loopback.
net::HostPort reachable(net::HostPort listener) {
    boost::system::error_code error;
    const auto address = asio::ip::make_address(listener.host, error);
    if (!error && address.is_unspecified()) listener.host = address.is_v4() ? "127.0.0.1" : "::1";
    return listener;
}

// "~roster.internal", "~10.in-addr.arpa": domains for routing only, not for searching.
Command routing_domains(const AgentDns& agent) {
    Command all;
    for (const auto& zone : agent.zones) all.push_back("~" + zone);
    return all;
}

Command add_link() { return {"ip", "link", "add", link_name, "type", "dummy"}; }

Command add_address(const std::string& address, const char* scope) {
    return {"ip", "address", "replace", address + "/32", "dev", link_name, "scope", scope};
}

// Earlier releases gave the address the scope `global`, which `replace` does not change.
std::vector<Command> start_link() {
    return {set_link_up,
            {"ip", "-6", "address", "flush", "dev", link_name},
            {"ip", "address", "flush", "dev", link_name, "scope", "global"},
            add_address(link_address, "host")};
}

// Gives the link a DNS server that gets only queries for the agent's names. A server in
// resolved.conf would get all others too.
std::vector<Command> configure_link(const AgentDns& agent) {
    auto commands = start_link();
    commands.push_back(add_address(resolved_address, "site"));
    commands.push_back({"ip", "route", "replace", "local", loopback_prefix, "dev", link_name});
    commands.back().insert(commands.back().end(), {"metric", loopback_metric});
    commands.push_back({"resolvectl", "domain", link_name});
    std::ranges::copy(routing_domains(agent), std::back_inserter(commands.back()));
    for (const auto* feature : {"default-route", "dnssec", "dnsovertls", "llmnr", "mdns"})
        commands.push_back({"resolvectl", feature, link_name, "no"});
    commands.push_back({"resolvectl", "dns", link_name, net::format(agent.server)});
    return commands;
}

// systemd-networkd creates the link from its next start on. Until then, commands do the same.
void plan_networkd(const AgentDns& agent, const HostFacts& host, ResolverPlan& plan) {
    plan.files.push_back(file(netdev_file, "[NetDev]\nName=roster0\nKind=dummy\n"));
    plan.files.push_back(file(
        network_file,
        fmt::format("[Match]\nName=roster0\n\n"
                    "[Link]\nRequiredForOnline=no\n\n"
                    "[Address]\nAddress={}/32\nScope=host\n"
                    "DuplicateAddressDetection=none\n\n"
                    "[Address]\nAddress={}/32\nScope=200\n\n"
                    "[Route]\nType=local\nDestination={}\nMetric={}\n\n"
                    "[Network]\nDNS={}\nDomains={}\nDNSDefaultRoute=no\nDNSSEC=no\nDNSOverTLS=no\n"
                    "LLMNR=no\nMulticastDNS=no\nLinkLocalAddressing=no\nIPv6AcceptRA=no\n",
                    link_address,
                    resolved_address,
                    loopback_prefix,
                    loopback_metric,
                    net::format(agent.server),
                    line_of(routing_domains(agent)))));
    if (host.is_image) return;
    if (!host.has_link) plan.commands.push_back(add_link());
    std::ranges::copy(configure_link(agent), std::back_inserter(plan.commands));
}

// The [Service] of a unit that creates the link, and then runs these commands.
std::string format_link_service(const std::vector<Command>& commands) {
    auto text = "[Service]\nType=oneshot\nRemainAfterExit=yes\nExecStart=-" + line_of(add_link());
    for (const auto& command : commands) text += "\nExecStart=" + line_of(command);
    return text + "\nExecStop=-ip link delete roster0\n\n";
}

HostFile plan_link_unit() {
    return file(link_unit_file,
                "[Unit]\nDescription=Containers ask the Roster agent at " +
                    std::string(link_address) + "\nBefore=roster.service docker.service\n\n" +
                    format_link_service(start_link()) + "[Install]\nWantedBy=multi-user.target\n");
}

// Tells NetworkManager to leave the link alone. Its reload only reads its configuration.
void plan_unmanaged(const HostFacts& host, ResolverPlan& plan) {
    if (host.programs.count("NetworkManager") == 0) return;
    plan.files.push_back(
        file(unmanaged_file, "[keyfile]\nunmanaged-devices+=interface-name:roster0\n"));
    plan.commands.push_back({"systemctl", "reload", "NetworkManager"});
}

// Creates the same link where systemd-networkd does not run, each time systemd-resolved starts.
void plan_unit(const AgentDns& agent, ResolverPlan& plan) {
    plan.files.push_back(
        file(unit_file,
             "[Unit]\nDescription=Names below " + agent.zones.front() +
                 " come from the Roster agent\n"
                 "After=systemd-resolved.service\nPartOf=systemd-resolved.service\n\n" +
                 format_link_service(configure_link(agent)) +
                 "[Install]\nWantedBy=systemd-resolved.service\n"));
    plan.commands.insert(plan.commands.end(),
                         {{"systemctl", "daemon-reload"},
                          {"systemctl", "enable", resolver_unit},
                          {"systemctl", "restart", resolver_unit}});
}

Parsed<ResolverPlan> plan_resolved(const AgentDns& agent, const HostFacts& host) {
    ResolverPlan plan;
    plan.needs = "/etc/systemd";
    plan_unmanaged(host, plan);
    if (host.programs.count("systemd-networkd") > 0) {
        plan_networkd(agent, host, plan);
    } else {
        plan_unit(agent, plan);
    }
    // That unit sets the same address at each boot, and may be of an earlier release.
    if (host.has_link_unit) plan.files.push_back(plan_link_unit());
    return {std::move(plan), {}};
}

std::string dnsmasq_lines(const AgentDns& agent) {
    const auto server = agent.server.host + "#" + std::to_string(agent.server.port);
    std::string text;
    for (const auto& zone : agent.zones) text.append("server=/" + zone + "/" + server + "\n");
    // Allows private addresses of instances, even with stop-dns-rebind.
    return text + "rebind-domain-ok=/" + agent.zones.front() + "/\n";
}

Parsed<ResolverPlan> plan_dnsmasq(const AgentDns& agent) {
    ResolverPlan plan;
    plan.needs = dnsmasq_file.parent_path();
    plan.files = {file(dnsmasq_file, dnsmasq_lines(agent))};
    plan.commands = {{"systemctl", "restart", "dnsmasq"}};
    return {std::move(plan), {}};
}

Parsed<ResolverPlan> plan_unbound(const AgentDns& agent) {
    std::string text = "server:\n";
    if (is_loopback(agent.server)) text += "    do-not-query-localhost: no\n";
    text += "    private-domain: \"" + agent.zones.front() + ".\"\n";
    for (const auto& zone : agent.zones) {
        text += "    domain-insecure: \"" + zone + ".\"\n";
        // Overrides Unbound's built-in zones, such as those of private networks and .test.
        text += "    local-zone: \"" + zone + ".\" transparent\n";
    }
    const auto server = agent.server.host + "@" + std::to_string(agent.server.port);
    for (const auto& zone : agent.zones) {
        text += "stub-zone:\n    name: \"" + zone + ".\"\n    stub-addr: " + server +
                "\n    stub-no-cache: yes\n";
    }
    ResolverPlan plan;
    plan.needs = unbound_file.parent_path();
    plan.files = {file(unbound_file, text)};
    plan.commands = {{"systemctl", "restart", "unbound"}};
    return {std::move(plan), {}};
}

Parsed<ResolverPlan> plan_network_manager(const AgentDns& agent) {
    ResolverPlan plan;
    plan.needs = "/etc/NetworkManager";
    plan.files = {file(manager_file, "[main]\ndns=dnsmasq\n"),
                  file(manager_dnsmasq_file, dnsmasq_lines(agent))};
    plan.commands = {{"systemctl", "reload", "NetworkManager"}};
    plan.notes = {"NetworkManager runs its own dnsmasq for this: install dnsmasq-base"};
    return {std::move(plan), {}};
}

// The host has taken every answer of its servers, so the agent must pass on every answer. If it has
// not forwarded before, it now does so only for this host.
void plan_forwarding(const AgentDns& agent,
                     const ResolvConf& conf,
                     const std::vector<std::string>& others,
                     AgentSettings& settings) {
    const auto& forward = agent.forward;
    if (!agent.forwards && forward.servers.empty()) settings[servers_key] = others;
    if (!agent.forwards && !forward.enabled) {
        settings["dns.forward.enabled"] = {};
        settings["dns.forward.allow"] = {"127.0.0.0/8"};
    }
    if (std::ranges::count(forward.rebind_allow, config::all_domains) > 0) return;
    auto& allowed = settings[rebind_key] = forward.rebind_allow;
    allowed.emplace_back(config::all_domains);
    // Earlier releases know only domains.
    for (const auto& domain : search_domains(conf)) {
        if (net::is_domain(domain)) allowed.push_back(domain);
    }
}

// Returns the advice if another program writes the file; empty if the administrator does.
std::string find_writer(const ResolverPlan& plan, const HostFacts& host) {
    const auto& link = host.resolv_conf_link;
    const auto name = resolv_conf_file.string();
    if (link.find("systemd/resolve/") != std::string::npos && host.is_stub_off) {
        return name + " belongs to systemd-resolved, which does not listen on 127.0.0.53. Either "
                      "run it with DNSStubListener=yes, or replace the link by a file with 'cp "
                      "--remove-destination /run/systemd/resolve/resolv.conf /etc/resolv.conf'. "
                      "Then run this again";
    }
    // This file bypasses systemd-resolved, so routing domains have no effect.
    if (link.ends_with("systemd/resolve/resolv.conf")) {
        return name + " bypasses systemd-resolved: make it a link to "
                      "/run/systemd/resolve/stub-resolv.conf, then run this again";
    }
    if (link.ends_with("systemd/resolve/stub-resolv.conf"))
        return name + " belongs to systemd-resolved: leave out --for resolv.conf";
    const bool is_openresolv =
        host.has_resolvconf && host.resolv_conf.starts_with("# Generated by resolvconf");
    if (is_openresolv || link.find("resolvconf/") != std::string::npos) {
        const auto advice = name + " belongs to resolvconf: ";
        // The user writes them, because `remove` must not take them from the host's only server.
        std::string lines;
        for (const auto& [key, list] : plan.settings)
            lines += "\n" + key + " = " + format_setting(key, list);
        if (!lines.empty())
            return advice +
                   "put these lines into a new file in roster.d, restart the agent, and run this "
                   "again" +
                   lines;
        if (is_openresolv)
            return advice + "add 'name_servers=" + plan.nameserver +
                   "' to /etc/resolvconf.conf, run 'resolvconf -u', and run this again";
        return advice + "run 'echo nameserver " + plan.nameserver +
               " | resolvconf -a lo.roster' as root after each start of the host. This puts the "
               "agent last in its list";
    }
    if (link.find("/run/") != std::string::npos) {
        return name + " is a link to " + link +
               ", which another program writes: configure that program instead";
    }
    if (is_of_network_manager(host) &&
        host.resolv_conf.find("Generated by NetworkManager") != std::string::npos) {
        return name + " belongs to NetworkManager, which would overwrite it: use --for "
                      "networkmanager, or set dns=none in [main] of its configuration";
    }
    return {};
}

Parsed<ResolverPlan> plan_resolv_conf(const AgentDns& agent, const HostFacts& host) {
    // Another address than loopback may be that of a bridge, which comes and goes.
    const bool is_chosen = agent.server.port == 53 && (agent.forwards || is_loopback(agent.server));
    const bool listens = is_chosen || is_loopback_server(agent.on_port_53);
    const auto server = is_chosen ? agent.server.host
                        : listens ? agent.on_port_53
                                  : default_nameserver;
    ResolverPlan plan;
    plan.nameserver = server;
    if (!listens) {
        auto listen = agent.listen.empty() ? std::vector{net::format(agent.server)} : agent.listen;
        listen.push_back(server + ":53");
        plan.settings["dns.listen"] = std::move(listen);
    }
    // After REFUSED, glibc stops searching and musl waits for another answer.
    const auto conf = parse_resolv_conf(earlier_text(host));
    auto others = other_servers(agent, host);
    std::erase(others, server);
    if (!others.empty()) plan_forwarding(agent, conf, others, plan.settings);
    plan_timeout(agent, host, plan.settings);
    if (has_old_servers(agent, host)) plan.settings[servers_key] = others;
    plan.needs = resolv_conf_file.parent_path();
    if (auto writer = find_writer(plan, host); !writer.empty()) {
        // The user has followed the advice.
        if (plan.settings.empty() && conf.nameservers == std::vector{server})
            return {std::move(plan), {}};
        return {std::nullopt, std::move(writer)};
    }
    const auto& listed = others.empty() ? others : conf.nameservers;
    plan.files = {file(resolv_conf_file, format_with_server(conf, server, listed))};
    plan.notes = {
        "the agent is the only nameserver: while it is stopped, this host finds no names"};
    if (!agent.forwards && others.empty())
        plan.notes.emplace_back(
            "this host has no other nameserver: if it gets one, add it to dns.forward.servers");
    if (host.programs.count("dhclient") > 0) {
        plan.notes.push_back("dhclient overwrites this file with each lease: add 'supersede "
                             "domain-name-servers " +
                             server + ";' to /etc/dhcp/dhclient.conf");
    }
    if (host.programs.count("dhcpcd") > 0) {
        plan.notes.emplace_back("dhcpcd overwrites this file with each lease: add 'nohook "
                                "resolv.conf' to /etc/dhcpcd.conf");
    }
    return {std::move(plan), {}};
}

struct Prefix {
    std::vector<unsigned> digits;  // octets of IPv4, nibbles of IPv6
    std::size_t length = 0;        // in bits
    unsigned bits = 8;             // of a digit
};

std::optional<Prefix> parse_prefix(std::string_view text) {
    const auto slash = text.find('/');
    if (slash == std::string_view::npos || !net::is_ip_prefix(text)) return std::nullopt;
    const auto length = text.substr(slash + 1);
    boost::system::error_code error;
    const auto address = asio::ip::make_address(std::string(text.substr(0, slash)), error);
    Prefix prefix;
    std::from_chars(length.data(), length.data() + length.size(), prefix.length);
    if (address.is_v4()) {
        for (const auto octet : address.to_v4().to_bytes()) prefix.digits.push_back(octet);
        return prefix;
    }
    prefix.bits = 4;
    for (const auto octet : address.to_v6().to_bytes()) {
        prefix.digits.push_back(octet >> 4U);
        prefix.digits.push_back(octet & 15U);
    }
    return prefix;
}

std::string digit_text(unsigned digit, unsigned bits) {
    if (bits == 8) return std::to_string(digit);
    return {"0123456789abcdef"[digit]};
}

}  // namespace

Parsed<AgentDns> agent_dns(const config::Config& config) {
    if (!config.dns.enabled || config.dns.listen.empty())
        return {std::nullopt,
                "the agent's DNS is off: set dns.enabled = true in its configuration"};
    std::vector<net::HostPort> servers;
    for (const auto& listener : config.dns.listen) {
        servers.push_back(reachable(net::parse_host_port(listener).value()));
    }
    // Only resolv.conf requires port 53.
    const auto rank = [](const net::HostPort& server) {
        return (is_loopback(server) ? 0 : 2) + (server.port == 53 ? 0 : 1);
    };
    std::stable_sort(servers.begin(), servers.end(), [&](const auto& a, const auto& b) {
        return rank(a) < rank(b);
    });
    if (servers.front().port == 0)
        return {std::nullopt,
                "dns.listen has port 0, which changes at each start: set a fixed port"};
    const auto& forward = config.dns.forward;
    // Once resolv.conf names only the agent, forwarding to its servers would be a loop.
    AgentDns agent{servers.front(), {config.domain}, forward.enabled && !forward.servers.empty()};
    agent.listen = config.dns.listen;
    agent.forward = forward;
    for (const auto& listener : config.dns.one_listen) {
        servers.push_back(reachable(net::parse_host_port(listener).value()));
    }
    for (const auto& server : servers) {
        const bool is_better = agent.on_port_53.empty() ||
                               (is_loopback(server) && !is_loopback_server(agent.on_port_53));
        if (server.port == 53 && is_better) agent.on_port_53 = server.host;
    }
    for (const auto& prefix : config.dns.reverse) {
        for (auto& zone : reverse_zones(prefix)) agent.zones.push_back(std::move(zone));
    }
    return {std::move(agent), {}};
}

std::string format_setting(const std::string& key, std::vector<std::string> items) {
    if (items.empty()) return "true";
    for (auto& item : items) item.insert(0, 1, '"').push_back('"');
    return key == timeout_key ? items.back() : "[" + join(items) + "]";
}

// All tries together last as long as a program waits. But the agent accepts a reply only for five
// of its timeouts, so more tries must not make those shorter.
void plan_timeout(const AgentDns& agent, const HostFacts& host, AgentSettings& settings) {
    using std::chrono::milliseconds;
    using std::chrono::seconds;
    const config::DnsForwardConfig usual;
    const auto& forward = agent.forward;
    const auto others = other_servers(agent, host);
    if (others.empty() || forward.timeout != usual.timeout || forward.tries != usual.tries) return;
    const auto servers = (forward.servers.empty() ? others : forward.servers).size();
    const auto parts = static_cast<int>(std::min<std::size_t>(usual.tries * servers, 5));
    const seconds wait(option_of(parse_resolv_conf(earlier_text(host)), "timeout", 5));
    const auto timeout = std::min<milliseconds>(milliseconds(wait) / parts, seconds(10));
    if (timeout > usual.timeout) settings[timeout_key] = {net::format_duration(timeout)};
}

std::string mark_servers(const std::vector<std::string>& servers) {
    return std::string(servers_mark) + join(servers) + "\n";
}

std::vector<std::string> other_servers(const AgentDns& agent, const HostFacts& host) {
    const auto listens = [&](const std::string& address) {
        return std::ranges::count(agent.listen, net::format(net::HostPort{address, 53})) > 0;
    };
    std::vector<std::string> servers;
    for (const auto& server : earlier_servers(host)) {
        const bool is_agent = server == agent.on_port_53 || listens(server) ||
                              (is_loopback_server(server) && listens("0.0.0.0"));
        if (!is_agent && std::ranges::count(servers, server) == 0) servers.push_back(server);
    }
    return servers;
}

bool has_old_servers(const AgentDns& agent, const HostFacts& host) {
    const auto now = other_servers(agent, host);
    return !now.empty() && now != agent.forward.servers &&
           host.agent_settings.find(mark_servers(agent.forward.servers)) != std::string::npos;
}

std::vector<std::string> reverse_zones(std::string_view text) {
    const auto prefix = parse_prefix(text);
    if (!prefix) return {};
    const auto bits = prefix->bits;
    const auto whole = prefix->length / bits;
    std::string above = bits == 8 ? "in-addr.arpa" : "ip6.arpa";
    for (std::size_t i = 0; i < whole; ++i) {
        above.insert(0, digit_text(prefix->digits[i], bits) + ".");
    }
    const auto rest = prefix->length % bits;
    if (rest == 0) return {above};
    const auto count = 1U << (bits - rest);
    const auto first = prefix->digits[whole] & ~(count - 1U);
    std::vector<std::string> zones;
    for (unsigned i = 0; i < count; ++i) {
        zones.push_back(digit_text(first + i, bits).append(".").append(above));
    }
    return zones;
}

namespace {

Parsed<ResolverPlan> plan_for(HostResolver resolver, const AgentDns& agent, const HostFacts& host) {
    switch (resolver) {
        case HostResolver::systemd_resolved: return plan_resolved(agent, host);
        case HostResolver::network_manager: return plan_network_manager(agent);
        case HostResolver::dnsmasq: return plan_dnsmasq(agent);
        case HostResolver::unbound: return plan_unbound(agent);
        case HostResolver::resolv_conf: return plan_resolv_conf(agent, host);
    }
    return {};
}

}  // namespace

Parsed<ResolverPlan>
make_plan(HostResolver resolver, const AgentDns& agent, const HostFacts& host) {
    auto plan = plan_for(resolver, agent, host);
    // RFC 6762 §3.
    if (plan.value && ("." + agent.zones.front()).ends_with(".local")) {
        plan.value->notes.emplace_back(
            "many hosts look up names below .local only by multicast DNS (mdns4_minimal in "
            "nsswitch.conf): choose another domain");
    }
    return plan;
}

ResolverPlan plan_container_link(const HostFacts& host) {
    ResolverPlan plan;
    plan_unmanaged(host, plan);
    plan.files.push_back(plan_link_unit());
    // A restart would take the link from systemd-resolved.
    plan.commands.insert(plan.commands.end(),
                         {{"systemctl", "daemon-reload"},
                          {"systemctl", "enable", link_unit},
                          {"systemctl", host.has_link ? "start" : "restart", link_unit}});
    if (host.has_link) std::ranges::copy(start_link(), std::back_inserter(plan.commands));
    return plan;
}

bool is_old_link_file(const fs::path& path, std::string_view text) {
    if (path == network_file) return text.find("Scope=host") == std::string_view::npos;
    return (path == unit_file || path == link_unit_file) &&
           text.find("scope host") == std::string_view::npos;
}

ResolverPlan plan_virtual(const fs::path& settings, bool has_helper) {
    ResolverPlan plan;
    plan.files = {file(settings, "[connections]\nvirtual = true\nclose_dead = true\n")};
    if (!has_helper) return plan;
    // These lines add to the unit's. See connections/root_duty.hpp and closing.hpp.
    plan.files.push_back(
        file(helper_drop_in,
             "[Service]\n"
             "CapabilityBoundingSet=CAP_BPF CAP_NET_ADMIN CAP_SETPCAP CAP_SYS_PTRACE\n"
             "SystemCallFilter=bpf pidfd_getfd\n"
             "# ProtectKernelTunables= allows no exception for /sys/fs/bpf.\n"
             "ProtectKernelTunables=no\n"
             "ReadOnlyPaths=/sys /proc/sys -/proc/sysrq-trigger -/proc/acpi -/proc/asound\n"
             "ReadOnlyPaths=-/proc/bus -/proc/fs -/proc/irq -/proc/latency_stats -/proc/mtrr "
             "-/proc/scsi\n"
             "ReadWritePaths=-/sys/fs/bpf\n"));
    plan.commands = make_removal({helper_drop_in}).after;
    return plan;
}

std::vector<fs::path> planned_files() {
    return {netdev_file,
            network_file,
            unit_file,
            link_unit_file,
            podman_file,
            unmanaged_file,
            dnsmasq_file,
            unbound_file,
            manager_file,
            manager_dnsmasq_file,
            helper_drop_in};
}

RemovalPlan make_removal(const std::vector<fs::path>& files, bool has_link) {
    const auto has = [&](const fs::path& path) {
        return std::find(files.begin(), files.end(), path) != files.end();
    };
    RemovalPlan plan;
    if (has(netdev_file) && has_link) plan.before.push_back({"ip", "link", "delete", link_name});
    if (has(unit_file)) {
        plan.before.push_back({"systemctl", "disable", "--now", resolver_unit});
        plan.after.push_back({"systemctl", "daemon-reload"});
    }
    if (has(link_unit_file)) {
        plan.before.push_back({"systemctl", "disable", "--now", link_unit});
        plan.after.push_back({"systemctl", "daemon-reload"});
    }
    if (has(helper_drop_in)) {
        plan.after.push_back({"systemctl", "daemon-reload"});
        plan.after.push_back({"systemctl", "try-restart", "roster-host.service"});
    }
    if (has(unmanaged_file)) plan.after.push_back({"systemctl", "reload", "NetworkManager"});
    if (has(dnsmasq_file)) plan.told.push_back({"systemctl", "restart", "dnsmasq"});
    if (has(unbound_file)) plan.told.push_back({"systemctl", "restart", "unbound"});
    if (has(manager_file)) plan.told.push_back({"systemctl", "reload", "NetworkManager"});
    return plan;
}

}  // namespace agent::cli
