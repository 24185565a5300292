#include "agent/cluster/authority/cluster_config.hpp"

#include "agent/base/config/cluster.hpp"
#include "agent/base/config/config.hpp"
#include "agent/base/config/settings/cluster.hpp"
#include "agent/base/net/endpoint.hpp"
#include "agent/base/net/interfaces.hpp"
#include "agent/cluster/authority/address_choice.hpp"
#include "agent/cluster/authority/own_address.hpp"
#include "coord/base/log.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <stdexcept>
#include <vector>

namespace agent::authority {
namespace {

namespace fs = std::filesystem;

fs::path directory_in(const fs::path& data_dir) { return data_dir / "authority"; }

std::vector<std::string> with_port(const std::vector<std::string>& hosts, std::uint16_t port) {
    std::vector<std::string> places;
    for (const auto& host : hosts) places.push_back(net::format(net::HostPort{host, port}));
    return places;
}

// Whether only this host can reach the agent.
bool is_unreachable(const config::Config& config) { return config.address == "127.0.0.1"; }

// An agent takes the address from which it reaches the servers. A server's address is how the
// others find the cluster, and another network may just have come up first. So an operator must
// decide, unless the servers come and go by themselves.
void find_new_address(const host::Network& network,
                      const config::Config& config,
                      Credentials& credentials) {
    const auto& servers = credentials.servers;
    const auto configured = is_unreachable(config) ? std::string() : config.address;
    std::string found;
    if (!configured.empty() && is_of_this_host(network, configured)) {
        found = configured;
    } else if (credentials.role == HostRole::server && config.cluster.voters == 0) {
        throw std::runtime_error("this host has lost the address " + credentials.address +
                                 ", which its server of the core uses: if the address has changed "
                                 "for good, set the new one in roster.toml, as in address = "
                                 "\"10.0.0.7\", or list the servers' names in cluster.servers");
    } else if (!servers.empty() && !net::is_ip_address(servers.front())) {
        found = choose_address(AddressHints{.is_open = true}, "127.0.0.1", read_routes(network));
    } else if (!servers.empty()) {
        const auto other = std::ranges::find_if(
            servers, [&](const auto& server) { return server != credentials.address; });
        found = network.find_source_address(other == servers.end() ? servers.front() : *other);
    }
    if (found.empty() || found == "127.0.0.1") return;
    coord::logger("agent.authority")
        .warn("this host has a new address address={} was={}", found, credentials.address);
    credentials = moved(credentials, found);
    is_saved([&] { save_place(directory_in(config.data_dir), credentials); });
}

// Returns the servers that this one contacts first, and itself. They name the rest. The voters have
// priority, because only the leader adds a new server.
std::vector<std::string> first_contacts(const Credentials& credentials) {
    constexpr std::size_t contacts_max = 14;  // as in `coord.servers`, without this server
    auto all = fleet_of(credentials).servers;
    std::stable_partition(all.begin(), all.end(), [](const auto& one) { return !one.is_standby; });
    std::vector<std::string> contacts;
    for (const auto& server : all) {
        if (server.address != credentials.address && contacts.size() < contacts_max)
            contacts.push_back(server.address);
    }
    contacts.push_back(credentials.address);
    return contacts;
}

void configure_server(const host::Network& network,
                      config::Config& config,
                      const Credentials& credentials) {
    auto& coord = config.coord;
    const auto files = tls_files(directory_in(config.data_dir));
    const auto& own = credentials.address;
    if (coord.peer_address.empty()) {
        coord.servers = with_port(first_contacts(credentials), peer_tls_port);
        coord.peer_listen = net::format(net::HostPort{listen_address(network, own), peer_tls_port});
        coord.peer_address = net::format(net::HostPort{own, peer_tls_port});
        coord.peer_tls = files;
    }
    coord.tls.files = files;
    coord.tls.listen = {net::format(net::HostPort{listen_address(network, own), client_tls_port})};
    coord.tls.files.client_certificate = coord::ClientCertificate::optional;
    coord.tls.files.admits = true;
}

void configure_agent(config::Config& config, const Credentials& credentials) {
    config.coord.connect_tls = {true, {}, tls_files(directory_in(config.data_dir))};
    // A host can only write under the name in its certificate.
    const auto certified = node_of(credentials.certificate);
    config.coord.connect = connect_string(rank_servers(certified, fleet_of(credentials)));
    if (certified == config.node) return;
    coord::logger("agent.authority")
        .warn("the cluster knows this host by another name, which it keeps; to rename it, see "
              "\"A new name\" in cluster.md node={} known_as={}",
              config.node,
              certified);
    config.node = certified;
}

}  // namespace

std::string connect_string(const std::vector<std::string>& servers) {
    return fmt::format("{}", fmt::join(with_port(servers, client_tls_port), ","));
}

std::string own_entry(const host::Network& network,
                      const config::ClusterConfig& cluster,
                      const std::string& node) {
    return config::find_own_server(cluster.servers, node, network.list_addresses());
}

Fleet fleet_of(const Credentials& credentials) {
    const auto& standbys = credentials.standbys;
    Fleet fleet;
    for (const auto& address : credentials.servers) {
        const auto found = std::find(standbys.begin(), standbys.end(), address);
        fleet.servers.push_back({address, found != standbys.end()});
    }
    return fleet;
}

Credentials moved(Credentials host, const std::string& address) {
    std::replace(host.servers.begin(), host.servers.end(), host.address, address);
    host.address = address;
    return host;
}

void settle_core(const fs::path& data_dir, Credentials& credentials) {
    if (!credentials.begins_anew) return;
    const auto core = data_dir / "coord";
    const auto fresh = data_dir / "coord.new";
    const auto old = data_dir / "coord.replaced";
    if (fs::exists(fresh)) {
        if (credentials.was_agent) fs::remove_all(core);  // An agent has never used it.
        if (fs::exists(core)) {
            fs::remove_all(old);
            fs::rename(core, old);
        }
        fs::rename(fresh, core);
    }
    // Hosts cloned from one image have the same node id until they join.
    for (const auto* file : {"session", "catalog", "node-id", "clone", "founding"})
        if (!credentials.was_agent) fs::remove(data_dir / file);
    credentials.begins_anew = false;
    save_place(directory_in(data_dir), credentials);
}

void complete_config(const host::Network& network,
                     config::Config& config,
                     Credentials& credentials) {
    if (config.coord.peer_address.empty() && !is_of_this_host(network, credentials.address))
        find_new_address(network, config, credentials);
    if (is_unreachable(config) && net::is_ip_address(credentials.address))
        config.address = credentials.address;
    if (credentials.role == HostRole::server) {
        configure_server(network, config, credentials);
    } else {
        configure_agent(config, credentials);
    }
}

}  // namespace agent::authority
