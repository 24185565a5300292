#include "agent/cluster/authority/address_choice.hpp"

#include "agent/base/config/config.hpp"
#include "agent/base/net/endpoint.hpp"

#include <sstream>

namespace agent::authority {
namespace {

// The port is optional in coord.connect.
std::string host_in(const std::string& place) {
    const auto parsed = net::parse_host_port(place);
    return parsed ? parsed->host : place;
}

bool is_any_address(const std::string& host) { return host == "0.0.0.0" || host == "::"; }

void add_server(const std::string& place, AddressHints& hints) {
    const auto host = host_in(place);
    if (net::is_loopback_host(host)) return;
    hints.is_open = true;
    if (net::is_ip_address(host)) hints.peers.push_back(host);
}

void add_core_listener(const std::string& place, AddressHints& hints) {
    const auto host = host_in(place);
    if (host.empty() || net::is_loopback_host(host)) return;
    hints.is_open = true;
    if (hints.named.empty() && net::is_ip_address(host) && !is_any_address(host))
        hints.named = host;
}

// For a host without a default route. One that has lost its address does not take that of a bridge
// for containers instead.
std::string choose_unrouted(const std::string& current, const net::OwnAddresses& addresses) {
    const bool has_none = net::is_loopback_host(current);
    if (!has_none && net::find_address(addresses, current) != nullptr) return current;
    for (const auto& own : addresses) {
        const bool is_local = net::is_loopback_host(own.address) || own.interface == "roster0" ||
                              own.address.starts_with("169.254.") ||
                              own.address.starts_with("fe80:");
        if (!is_local && (has_none || net::is_in_subnet(current, own))) return own.address;
    }
    return current;
}

}  // namespace

AddressHints find_address_hints(const config::Config& config) {
    AddressHints hints;
    const auto& coord = config.coord;
    std::istringstream connect(coord.connect.substr(0, coord.connect.find('/')));
    for (std::string server; std::getline(connect, server, ',');) add_server(server, hints);
    if (coord.connect.empty()) {
        add_core_listener(coord.peer_address, hints);
        for (const auto& place : coord.tls.listen) add_core_listener(place, hints);
        for (const auto& place : coord.listen) add_core_listener(place, hints);
        for (const auto& server : coord.servers) add_server(server, hints);
    }
    for (const auto& server : config.cluster.servers) add_server(server, hints);
    hints.is_open = hints.is_open || !config.cluster.token_file.empty();
    auto faces = config.http.listen;
    if (config.dns.enabled)
        faces.insert(faces.end(), config.dns.listen.begin(), config.dns.listen.end());
    for (const auto& place : faces) hints.is_open = hints.is_open || is_any_address(host_in(place));
    return hints;
}

std::string
choose_address(const AddressHints& hints, const std::string& current, const Routes& routes) {
    if (!hints.named.empty()) return hints.named;
    if (!hints.is_open) return current;
    for (const auto& peer : hints.peers)
        if (auto found = routes.source(peer); !found.empty()) return found;
    if (!hints.peers.empty()) return current;
    auto found = routes.source({});
    return found.empty() ? choose_unrouted(current, routes.addresses) : found;
}

std::string
choose_address(const Credentials& host, const std::string& former, const Routes& routes) {
    const auto& current = host.address;
    if (net::is_loopback_host(current)) return current;
    const bool is_lost = net::find_address(routes.addresses, current) == nullptr;
    for (const auto& server : host.servers) {
        if (host.role == HostRole::server && server == current) continue;
        auto found = routes.source(server);
        const auto* own = net::find_address(routes.addresses, found);
        if (own == nullptr) continue;
        const bool may_move = host.role == HostRole::agent || net::is_in_subnet(current, *own);
        return may_move && (is_lost || found == former) ? found : current;
    }
    return current;
}

}  // namespace agent::authority
