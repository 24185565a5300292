#include "agent/cli/resolver/container_dns.hpp"

#include "agent/base/config/table_reader.hpp"
#include "agent/base/net/endpoint.hpp"
#include "agent/cli/resolver/host_resolver.hpp"
#include "agent/cli/resolver/json_text.hpp"
#include "agent/cli/resolver/resolver_plan.hpp"

#include <boost/asio/ip/address.hpp>
#include <boost/asio/ip/network_v4.hpp>
#include <boost/json.hpp>

#include <algorithm>
#include <array>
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

// The bridge of containers without a network of their own, and its default address.
struct Bridge {
    std::vector<std::string> links;
    std::string address;
};
const Bridge& bridge_of(ContainerEngine engine) {
    static const Bridge docker{{"docker0"}, "172.17.0.1"};
    static const Bridge podman{{"podman0", "cni-podman0"}, "10.88.0.1"};
    return engine == ContainerEngine::docker ? docker : podman;
}

const HostAddress* find_link(const std::vector<HostAddress>& host,
                             const std::vector<std::string>& links) {
    const auto found = std::find_if(host.begin(), host.end(), [&](const HostAddress& one) {
        return std::find(links.begin(), links.end(), one.link) != links.end();
    });
    return found == host.end() ? nullptr : &*found;
}

bool is_bridge(const HostAddress& address) {
    for (const auto engine : {ContainerEngine::docker, ContainerEngine::podman}) {
        const auto& links = bridge_of(engine).links;
        if (std::find(links.begin(), links.end(), address.link) != links.end()) return true;
    }
    return false;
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

// Debian 12 has dockerd in /usr/sbin, Docker's own packages have it in /usr/bin.
bool has_program(const fs::path& root, const char* name) {
    std::error_code error;
    return std::ranges::any_of(
        std::array{"usr/bin", "usr/sbin", "usr/local/bin", "usr/local/sbin"},
        [&](const char* folder) { return fs::exists(root / folder / name, error); });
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
        ::sockaddr_in address{};
        std::copy_n(reinterpret_cast<const char*>(one->ifa_addr),  // NOLINT(*-reinterpret-cast): C
                    sizeof address,
                    reinterpret_cast<char*>(&address));  // NOLINT(*-reinterpret-cast): C
        const asio::ip::address_v4 parsed(ntohl(address.sin_addr.s_addr));
        if (!parsed.is_loopback()) found.push_back({one->ifa_name, parsed.to_string()});
    }
    return found;
}

Parsed<std::string> find_container_server(ContainerEngine engine,
                                          const config::Config& config,
                                          const std::vector<HostAddress>& host) {
    std::vector<std::string> lines;
    const auto candidates = find_candidates(engine, config, host);
    if (candidates.empty()) {
        auto listen = config.dns.listen;
        listen.push_back(address_to_add(engine, host) + ":53");
        lines.push_back("dns.listen = " + toml_list(listen));
    }
    if (!config.dns.forward.enabled) lines.emplace_back("dns.forward.enabled = true");
    const auto* bridge = find_link(host, bridge_of(engine).links);
    const auto& client = bridge != nullptr ? bridge->address : bridge_of(engine).address;
    for (const auto& [key, allowed] : {std::pair("dns.allow", &config.dns.allow),
                                       std::pair("dns.forward.allow", &config.dns.forward.allow)}) {
        if (is_in(*allowed, client)) continue;
        auto more = *allowed;
        more.push_back(asio::ip::make_network_v4(asio::ip::make_address_v4(client), 16)
                           .canonical()
                           .to_string());
        lines.push_back(std::string(key) + " = " + toml_list(more));
    }
    if (lines.empty()) return {candidates.front(), {}};
    return {std::nullopt,
            "containers send all queries to an address of this host that is not loopback, so the "
            "agent must listen there. " +
                ask_to_configure(lines)};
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
