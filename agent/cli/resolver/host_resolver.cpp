#include "agent/cli/resolver/host_resolver.hpp"

#include "agent/cli/resolver/name_switch.hpp"
#include "agent/cli/resolver/resolv_conf.hpp"

#include <algorithm>
#include <arpa/inet.h>
#include <array>
#include <cctype>
#include <cstdint>
#include <fstream>
#include <iomanip>
#include <map>
#include <net/if.h>
#include <sstream>
#include <system_error>

namespace agent::cli {
namespace {

namespace fs = std::filesystem;

struct Name {
    HostResolver resolver;
    std::string_view text;
};
constexpr std::array<Name, 5> resolver_names{{{HostResolver::systemd_resolved, "systemd-resolved"},
                                              {HostResolver::network_manager, "networkmanager"},
                                              {HostResolver::dnsmasq, "dnsmasq"},
                                              {HostResolver::unbound, "unbound"},
                                              {HostResolver::resolv_conf, "resolv.conf"}}};

// A program: its process name in the kernel (15 characters), and its systemd unit.
struct Program {
    const char* process;
    const char* unit;
};
constexpr std::array<Program, 7> programs{{{"systemd-resolve", "systemd-resolved"},
                                           {"systemd-network", "systemd-networkd"},
                                           {"NetworkManager", "NetworkManager"},
                                           {"dnsmasq", "dnsmasq"},
                                           {"unbound", "unbound"},
                                           {"dhclient", "dhclient"},
                                           {"dhcpcd", "dhcpcd"}}};

// Port 53 of an address, as /proc/net/udp and udp6 write it.
std::string in_kernel_form(const std::string& address) {
    std::array<std::uint32_t, 4> words{};
    const bool is_v6 = address.find(':') != std::string::npos;
    ::inet_pton(is_v6 ? AF_INET6 : AF_INET, address.c_str(), words.data());
    std::ostringstream text;
    text << std::hex << std::uppercase << std::setfill('0');
    for (std::size_t i = 0; i < (is_v6 ? words.size() : 1); ++i)
        text << std::setw(8) << words.at(i);
    return text.str() + ":0035";
}

// The sockets that get the queries to these servers, as the links in /proc/PID/fd name them.
std::set<std::string> find_sockets(const fs::path& root, const std::vector<std::string>& servers) {
    std::set<std::string> places{in_kernel_form("0.0.0.0"), in_kernel_form("::")};
    for (const auto& server : servers) places.insert(in_kernel_form(server));
    std::set<std::string> sockets;
    std::istringstream lines(read_file(root / "proc/net/udp") + read_file(root / "proc/net/udp6"));
    for (std::string line; std::getline(lines, line);) {
        std::array<std::string, 10> columns;  // the second is the address, the last the inode
        std::istringstream words(line);
        for (auto& column : columns) words >> column;
        if (places.contains(columns[1])) sockets.insert("socket:[" + columns.back() + "]");
    }
    return sockets;
}

// False if that is not known: only root sees the sockets of others.
bool has_none_of(const fs::path& process, const std::set<std::string>& sockets) {
    std::error_code error;
    for (fs::directory_iterator entry(process / "fd", error), end; !error && entry != end;
         entry.increment(error)) {
        std::error_code unread;
        const auto target = fs::read_symlink(entry->path(), unread);
        if (unread == std::errc::permission_denied || sockets.contains(target.string()))
            return false;
    }
    return !error;
}

// The names of all processes; none if there is no /proc, as in an image. Name servers that listen on
// none of `servers`, as libvirt's dnsmasq, are left out.
std::set<std::string> processes(const fs::path& root, const std::vector<std::string>& servers) {
    const auto sockets = find_sockets(root, servers);
    std::set<std::string> found;
    std::error_code error;
    for (fs::directory_iterator entry(root / "proc", error), end; !error && entry != end;
         entry.increment(error)) {
        auto name = read_file(entry->path() / "comm");
        if (name.ends_with('\n')) name.pop_back();
        if ((name == "dnsmasq" || name == "unbound") && has_none_of(entry->path(), sockets))
            continue;
        if (!name.empty()) found.insert(name);
    }
    return found;
}

// Such a process has a second number, in the container's own namespace (proc_pid_status(5)).
bool is_in_container(const fs::path& process) {
    std::istringstream lines(read_file(process / "status"));
    for (std::string line; std::getline(lines, line);) {
        if (line.starts_with("NSpid:")) return std::ranges::count(line, '\t') > 1;
    }
    return false;
}

bool is_enabled(const fs::path& root, const std::string& unit) {
    const auto units = root / "etc/systemd/system";
    std::error_code error;
    for (const auto* target : {"multi-user.target.wants", "sysinit.target.wants"}) {
        if (fs::is_symlink(units / target / (unit + ".service"), error)) return true;
    }
    return false;
}

bool asks_systemd_resolved(const std::string& nsswitch) {
    const auto sources = parse_name_switch(nsswitch).sources;
    return std::any_of(sources.begin(), sources.end(), [](const NameSource& source) {
        return source.name == "resolve";
    });
}

// NetworkManager's files, in the order in which it reads them (NetworkManager.conf(5)).
std::vector<fs::path> find_manager_files(const fs::path& root) {
    std::vector<fs::path> files;
    for (const std::string top : {"usr/lib", "run", "etc"}) {
        if (top == "etc") files.push_back(root / "etc/NetworkManager/NetworkManager.conf");
        std::set<fs::path> sorted;
        std::error_code error;
        for (fs::directory_iterator entry(root / top / "NetworkManager/conf.d", error), end;
             !error && entry != end;
             entry.increment(error)) {
            if (entry->path().extension() == ".conf") sorted.insert(entry->path());
        }
        files.insert(files.end(), sorted.begin(), sorted.end());
    }
    return files;
}

bool is_dns_unmanaged(const fs::path& root) {
    std::map<std::string, std::string> main;
    for (const auto& file : find_manager_files(root)) {
        std::istringstream lines(read_file(file));
        bool is_main = false;
        for (std::string line; std::getline(lines, line);) {
            std::erase_if(line, [](unsigned char one) { return std::isspace(one) != 0; });
            if (line.starts_with('[')) is_main = line == "[main]";
            if (const auto equals = line.find('='); is_main && equals != std::string::npos)
                main[line.substr(0, equals)] = line.substr(equals + 1);
        }
    }
    return main["dns"] == "none" || main["rc-manager"] == "unmanaged";
}

// The two addresses that only systemd-resolved uses.
bool names_stub(const std::string& resolv_conf) {
    return std::ranges::any_of(parse_resolv_conf(resolv_conf).nameservers, [](const auto& server) {
        return server == "127.0.0.53" || server == "127.0.0.54";
    });
}

}  // namespace

std::string read_file(const fs::path& path) {
    std::ifstream in(path);
    std::ostringstream text;
    text << in.rdbuf();
    return text.str();
}

std::string_view name_of(HostResolver resolver) {
    const auto is_it = [resolver](const Name& name) { return name.resolver == resolver; };
    return std::find_if(resolver_names.begin(), resolver_names.end(), is_it)->text;
}

std::optional<HostResolver> parse_host_resolver(std::string_view text) {
    for (const auto& name : resolver_names) {
        if (name.text == text) return name.resolver;
    }
    return std::nullopt;
}

std::vector<std::string> host_resolver_names() {
    std::vector<std::string> all;
    for (const auto& name : resolver_names) all.emplace_back(name.text);
    return all;
}

HostFacts look_at_host(const fs::path& root) {
    HostFacts host;
    std::error_code error;
    const auto resolv_conf = root / "etc/resolv.conf";
    host.resolv_conf = read_file(resolv_conf);
    if (fs::is_symlink(resolv_conf, error))
        host.resolv_conf_link = fs::read_symlink(resolv_conf, error).string();
    if (const auto copy = root / resolv_conf_copy.relative_path(); fs::exists(copy, error))
        host.resolv_conf_before = read_file(copy);
    host.has_nss_resolve = asks_systemd_resolved(read_file(root / "etc/nsswitch.conf"));
    const auto running = processes(root, parse_resolv_conf(host.resolv_conf).nameservers);
    for (const auto& [process, unit] : programs) {
        const bool is_there = running.empty() ? is_enabled(root, unit) : running.count(process) > 0;
        if (is_there) host.programs.insert(unit);
    }
    host.is_image = running.empty();
    host.has_link = root == "/" && ::if_nametoindex(link_name) != 0;
    host.has_link_unit = read_file(root / link_unit_file.relative_path()).starts_with(file_mark);
    for (const auto* path : {"etc/resolvconf.conf", "sbin/resolvconf", "usr/sbin/resolvconf"})
        host.has_resolvconf = host.has_resolvconf || fs::exists(root / path, error);
    host.is_stub_off = host.is_image
                           ? !host.programs.contains("systemd-resolved")
                           : !names_stub(read_file(root / "run/systemd/resolve/stub-resolv.conf"));
    host.is_dns_unmanaged = is_dns_unmanaged(root);
    return host;
}

std::vector<std::string> arguments_of(const std::string& process) {
    std::error_code error;
    for (fs::directory_iterator entry("/proc", error), end; !error && entry != end;
         entry.increment(error)) {
        if (read_file(entry->path() / "comm") != process + "\n") continue;
        if (is_in_container(entry->path())) continue;
        std::vector<std::string> arguments;
        std::istringstream words(read_file(entry->path() / "cmdline"));
        for (std::string word; std::getline(words, word, '\0');) arguments.push_back(word);
        return arguments;
    }
    return {};
}

// A single line without the copy is the administrator's own.
bool is_replaced(const HostFacts& host) {
    if (host.resolv_conf.find(file_mark) != std::string::npos) return true;
    const auto servers = parse_resolv_conf(host.resolv_conf).nameservers;
    return std::ranges::any_of(host.agent_addresses, [&](const std::string& address) {
        return std::ranges::count(servers, address) >= (host.resolv_conf_before ? 1 : 2);
    });
}

std::string earlier_text(const HostFacts& host) {
    if (!is_replaced(host)) return host.resolv_conf;
    return with_later_edits(
        host.resolv_conf_before.value_or(""), host.resolv_conf, host.agent_addresses);
}

std::vector<std::string> earlier_servers(const HostFacts& host) {
    return parse_resolv_conf(earlier_text(host)).nameservers;
}

// Its mark, "# Generated by NetworkManager", stays in the file after `dns=none`.
bool is_of_network_manager(const HostFacts& host) {
    return host.programs.contains("NetworkManager") && !host.is_dns_unmanaged &&
           host.resolv_conf.find("NetworkManager") != std::string::npos;
}

HostResolver detect(const HostFacts& host) {
    if (is_replaced(host)) return HostResolver::resolv_conf;
    const auto servers = parse_resolv_conf(host.resolv_conf).nameservers;
    const auto runs = [&](const char* program) { return host.programs.count(program) > 0; };
    if (names_stub(host.resolv_conf)) return HostResolver::systemd_resolved;
    // In an image, this link leads nowhere yet.
    if (host.resolv_conf_link.ends_with("/stub-resolv.conf") && !host.is_stub_off)
        return HostResolver::systemd_resolved;
    if (host.has_nss_resolve && runs("systemd-resolved")) return HostResolver::systemd_resolved;
    if (is_of_network_manager(host)) return HostResolver::network_manager;
    if (std::ranges::none_of(servers, is_loopback_server)) return HostResolver::resolv_conf;
    if (runs("dnsmasq")) return HostResolver::dnsmasq;
    return runs("unbound") ? HostResolver::unbound : HostResolver::resolv_conf;
}

}  // namespace agent::cli
