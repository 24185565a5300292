#include "agent/cli/resolver/container_dns.hpp"

#include "agent/base/config/table_reader.hpp"
#include "agent/base/net/endpoint.hpp"
#include "agent/base/net/interfaces.hpp"
#include "agent/cli/resolver/host_resolver.hpp"
#include "agent/cli/resolver/json_text.hpp"

#include <boost/asio/ip/address.hpp>
#include <boost/asio/ip/network_v4.hpp>
#include <boost/json.hpp>

#include <algorithm>
#include <array>
#include <bit>
#include <charconv>
#include <ifaddrs.h>
#include <memory>
#include <netinet/in.h>
#include <set>

namespace agent::cli {
namespace {

namespace asio = boost::asio;
namespace fs = std::filesystem;

constexpr const char* dns_key = "dns";

struct Bridges {
    std::vector<std::string> prefixes;  // of their names
    // From which the engine numbers its networks by default. The first is its usual network.
    std::vector<std::string> pools;
};
const Bridges& bridges_of(ContainerEngine engine) {
    static const Bridges docker{
        {"docker", "br-"},
        {"172.17.0.0/16", "172.18.0.0/15", "172.20.0.0/14", "172.24.0.0/13", "192.168.0.0/16"}};
    static const Bridges podman{{"podman", "cni-podman"}, {"10.88.0.0/16", "10.89.0.0/16"}};
    return engine == ContainerEngine::docker ? docker : podman;
}

// Docker's are "br-" and twelve digits. Others, such as br-lan, lead to other hosts.
bool is_bridge_of(ContainerEngine engine, const HostAddress& address) {
    return std::ranges::any_of(bridges_of(engine).prefixes, [&](const std::string& prefix) {
        return address.link.starts_with(prefix) && (prefix != "br-" || address.link.size() == 15);
    });
}

const HostAddress* find_link(const std::vector<HostAddress>& host,
                             const std::vector<std::string>& links) {
    const auto found = std::find_if(host.begin(), host.end(), [&](const HostAddress& one) {
        return std::find(links.begin(), links.end(), one.link) != links.end();
    });
    return found == host.end() ? nullptr : &*found;
}

bool is_bridge(const HostAddress& address) {
    return is_bridge_of(ContainerEngine::docker, address) ||
           is_bridge_of(ContainerEngine::podman, address);
}

// docker0 exists as long as Docker runs. Podman removes its bridge with the last container.
std::string address_to_add(ContainerEngine engine, const std::vector<HostAddress>& host) {
    const auto* docker0 = find_link(host, {"docker0"});
    return engine == ContainerEngine::docker && docker0 != nullptr ? docker0->address
                                                                   : link_address;
}

// The addresses on which the agent listens and containers can ask it, the best one first.
std::vector<std::string> find_candidates(ContainerEngine engine,
                                         const config::Config& config,
                                         const std::vector<HostAddress>& host) {
    const auto best = address_to_add(engine, host);
    std::vector<std::string> found;
    const auto add = [&](const std::string& address) {
        found.insert(address == best ? found.begin() : found.end(), address);
    };
    for (const auto& listener : config.dns.listen) {
        const auto to = net::parse_host_port(listener).value();
        boost::system::error_code error;
        const auto address = asio::ip::make_address(to.host, error);
        if (error || to.port != 53 || address.is_loopback()) continue;
        if (!address.is_unspecified()) {
            add(to.host);
            continue;
        }
        for (const auto& own : host) {
            if (own.address == best || !is_bridge(own)) add(own.address);
        }
    }
    return found;
}

// Whether the agent listens on an address that other hosts use.
bool listens_outside(const config::Config& config, const std::vector<HostAddress>& host) {
    auto all = config.dns.listen;
    all.insert(all.end(), config.dns.one_listen.begin(), config.dns.one_listen.end());
    all.insert(all.end(), config.dns.tls_listen.begin(), config.dns.tls_listen.end());
    return std::ranges::any_of(all, [&](const std::string& listener) {
        const auto address = net::parse_host_port(listener).value().host;
        return !net::is_loopback_host(address) && address != link_address &&
               std::ranges::none_of(host, [&](const HostAddress& own) {
                   return own.address == address && is_bridge(own);
               });
    });
}

// The engine's MASQUERADE rule gives a query from this host to a bridge the address of the
// host's oldest link. The kernel passes over link-local addresses, except for that of a setup before 0.6.0.
void add_masqueraded(const std::vector<HostAddress>& host,
                     const std::string& server,
                     std::vector<std::string>& networks) {
    if (std::ranges::any_of(host, [&](const HostAddress& own) {
            return own.address == server && is_bridge(own);
        })) {
        for (const auto& own : host) {
            if (is_bridge(own)) continue;
            networks.push_back(own.address + "/32");
            if (!own.address.starts_with("169.254.")) break;
        }
    }
}

// The networks from which this engine's containers ask. Those that it may create later are among
// them, unless other hosts could have such addresses and reach the agent.
std::vector<std::string> find_clients(ContainerEngine engine,
                                      const config::Config& config,
                                      const std::vector<HostAddress>& host,
                                      const std::string& server) {
    std::vector<std::string> networks;
    const bool is_outside = listens_outside(config, host);
    // Its usual network may have been moved, because the site has these addresses.
    const bool has_usual = find_link(host, {bridges_of(engine).prefixes.front() + "0"}) != nullptr;
    for (const auto& pool : bridges_of(engine).pools) {
        if (is_outside && has_usual) break;
        const bool has_other_hosts = std::ranges::any_of(host, [&](const HostAddress& own) {
            return !is_bridge(own) && is_in({pool}, own.address);
        });
        if (!has_other_hosts) networks.push_back(pool);
        if (is_outside) break;
    }
    for (const auto& own : host) {
        if (!is_bridge_of(engine, own) || is_in(networks, own.address)) continue;
        networks.push_back(
            asio::ip::make_network_v4(asio::ip::make_address_v4(own.address), own.prefix_bits)
                .canonical()
                .to_string());
    }
    // Rootless containers, and Podman's own name server, ask from this host.
    if (!is_in(networks, server))
        networks.push_back(server + (server.find(':') == std::string::npos ? "/32" : "/128"));
    add_masqueraded(host, server, networks);
    return networks;
}

// Sets `key` to `allowed` and all `networks`, if one of them is missing.
void allow_networks(const char* key,
                    std::vector<std::string> allowed,
                    const std::vector<std::string>& networks,
                    AgentSettings& settings) {
    const auto before = allowed.size();
    for (const auto& network : networks) {
        if (std::ranges::count(allowed, network) == 0 &&
            !is_in(allowed, network.substr(0, network.find('/'))))
            allowed.push_back(network);
    }
    if (allowed.size() > before) settings[key] = std::move(allowed);
}

asio::ip::address_v4 address_in(const ::sockaddr* given) {
    ::sockaddr_in address{};
    std::copy_n(reinterpret_cast<const char*>(given),  // NOLINT(*-reinterpret-cast): C
                sizeof address,
                reinterpret_cast<char*>(&address));  // NOLINT(*-reinterpret-cast): C
    return asio::ip::address_v4(ntohl(address.sin_addr.s_addr));
}

EngineDns look_at_docker(const fs::path& root) {
    const auto path = root / docker_file.relative_path();
    EngineDns found;
    std::error_code error;
    found.is_there = fs::exists(path, error) || has_program(root, "dockerd");
    const auto dns = find_member(read_file(path), dns_key);
    if (!dns.value) {
        found.fault = dns.error;
    } else if (*dns.value) {
        const auto servers = boost::json::parse(**dns.value);
        if (!servers.is_array()) {
            found.fault = "\"dns\" is not a list";
            return found;
        }
        for (const auto& server : servers.get_array()) {
            if (server.is_string()) found.servers.emplace_back(server.get_string());
        }
    }
    return found;
}

// The files of containers.conf(5), in the order in which Podman reads them.
std::vector<fs::path> podman_files(const fs::path& root) {
    std::vector<fs::path> files{root / "usr/share/containers/containers.conf",
                                root / "etc/containers/containers.conf"};
    std::set<fs::path> more;
    std::error_code error;
    for (fs::directory_iterator entry(root / podman_file.parent_path().relative_path(), error), end;
         !error && entry != end;
         entry.increment(error)) {
        if (entry->path().extension() == ".conf") more.insert(entry->path());
    }
    files.insert(files.end(), more.begin(), more.end());
    return files;
}

EngineDns look_at_podman(const fs::path& root) {
    EngineDns found;
    found.is_there = has_program(root, "podman");
    for (const auto& path : podman_files(root)) {
        const auto text = read_file(path);
        if (text.empty()) continue;
        found.is_there = true;
        try {
            const auto file = toml::parse(text, path.string());
            const auto* servers = file["containers"]["dns_servers"].as_array();
            if (servers == nullptr) continue;
            found.servers.clear();
            for (const auto& server : *servers) {
                if (const auto text_of = server.value<std::string>())
                    found.servers.push_back(*text_of);
            }
        } catch (const toml::parse_error& wrong) {
            found.fault = path.string() + ":" + std::to_string(wrong.source().begin.line) + ": " +
                          std::string(wrong.description());
        }
    }
    return found;
}

}  // namespace

bool is_in(const std::vector<std::string>& prefixes, const std::string& address) {
    boost::system::error_code no_v4;
    const auto one = asio::ip::make_network_v4(asio::ip::make_address_v4(address, no_v4), 32);
    if (no_v4) return false;
    return std::any_of(prefixes.begin(), prefixes.end(), [&](const std::string& prefix) {
        boost::system::error_code error;
        const auto network = asio::ip::make_network_v4(prefix, error).canonical();
        return !error && (one == network || one.is_subnet_of(network));
    });
}

std::string_view name_of(ContainerEngine engine) {
    return engine == ContainerEngine::docker ? "docker" : "podman";
}

std::vector<HostAddress> host_addresses() {
    std::vector<HostAddress> found;
    ::ifaddrs* list = nullptr;
    if (::getifaddrs(&list) != 0) return found;
    const std::unique_ptr<::ifaddrs, decltype(&::freeifaddrs)> all(list, &::freeifaddrs);
    for (const auto* one = all.get(); one != nullptr; one = one->ifa_next) {
        if (one->ifa_addr == nullptr || one->ifa_addr->sa_family != AF_INET) continue;
        const auto address = address_in(one->ifa_addr);
        const auto bits = std::popcount(address_in(one->ifa_netmask).to_uint());
        if (!address.is_loopback() && address.to_string() != resolved_address)
            found.push_back(
                {one->ifa_name, address.to_string(), static_cast<unsigned short>(bits)});
    }
    return found;
}

std::string find_bridge(ContainerEngine engine,
                        const std::vector<HostAddress>& host,
                        const std::string& address) {
    if (std::ranges::count(host, address, &HostAddress::address) > 0) return {};
    for (const auto& own : host) {
        const auto network = own.address + "/" + std::to_string(own.prefix_bits);
        if (is_bridge_of(engine, own) && is_in({network}, address)) return own.link;
    }
    return {};
}

ContainerServer find_container_server(ContainerEngine engine,
                                      const config::Config& config,
                                      const std::vector<HostAddress>& host) {
    const auto candidates = find_candidates(engine, config, host);
    ContainerServer server{candidates.empty() ? address_to_add(engine, host) : candidates.front(),
                           {}};
    auto& settings = server.settings;
    if (candidates.empty()) {
        settings["dns.listen"] = config.dns.listen;
        settings["dns.listen"].push_back(server.address + ":53");
    }
    const auto& forward = config.dns.forward;
    if (!forward.enabled) settings["dns.forward.enabled"] = {};
    const auto clients = find_clients(engine, config, host, server.address);
    allow_networks("dns.allow", config.dns.allow, clients, settings);
    // An agent that has not forwarded before does so only for this host and its containers.
    allow_networks("dns.forward.allow",
                   forward.enabled ? forward.allow : std::vector<std::string>{"127.0.0.0/8"},
                   clients,
                   settings);
    return server;
}

// Debian 12 has dockerd in /usr/sbin, Docker's own packages have it in /usr/bin.
bool has_program(const fs::path& root, const char* name) {
    std::error_code error;
    return std::ranges::any_of(
        std::array{"usr/bin", "usr/sbin", "usr/local/bin", "usr/local/sbin"},
        [&](const char* folder) { return fs::exists(root / folder / name, error); });
}

EngineDns look_at(ContainerEngine engine, const fs::path& root) {
    return engine == ContainerEngine::docker ? look_at_docker(root) : look_at_podman(root);
}

Parsed<std::string> docker_text(std::string_view daemon_json, const std::string& server) {
    return with_member(daemon_json, dns_key, "[\"" + server + "\"]");
}

std::string podman_text(const std::string& server) {
    return std::string(file_mark) + "[containers]\ndns_servers = [\"" + server + "\"]\n";
}

bool keeps_container_names(std::string_view version) {
    const auto number =
        version.substr(std::min(version.find_first_of("0123456789"), version.size()));
    int major = 0;
    int minor = 0;
    const auto* const end = number.data() + number.size();
    const auto read = std::from_chars(number.data(), end, major);
    if (read.ec != std::errc{} || read.ptr == end) return true;
    std::from_chars(read.ptr + 1, end, minor);
    return std::pair(major, minor) >= std::pair(4, 4);
}

Parsed<std::string> restore_docker_text(std::string_view daemon_json, std::string_view before) {
    const auto now = find_member(daemon_json, dns_key);
    const auto then = find_member(before, dns_key);
    if (!now.value) return {std::nullopt, now.error};
    if (!then.value || !*now.value) return {std::string(daemon_json), {}};
    if (with_member(before, dns_key, **now.value).value == daemon_json)
        return {std::string(before), {}};
    return *then.value ? with_member(daemon_json, dns_key, **then.value)
                       : without_member(daemon_json, dns_key);
}

}  // namespace agent::cli
