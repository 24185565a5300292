#include "agent/discovery/checks/reach.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>

namespace agent::checks {
namespace {

constexpr std::size_t named_listeners_max = 4;

bool is_exempt_from_reach(const ServiceDefinition& service) {
    const auto setting = service.meta.find("check-listener");
    if (setting != service.meta.end() && setting->second == "false") return true;
    // These replace the address in DNS answers.
    return std::ranges::any_of(service.tagged_addresses, [&](const auto& tagged) {
        return tagged.first.starts_with("lan_ipv") && tagged.second.address != service.address;
    });
}

bool accepts_at(const host::Listener& listener, const boost::asio::ip::address& address) {
    const auto& own = listener.address;
    if (own.is_v6() && address.is_v4()) return own.is_unspecified() && !listener.is_v6_only;
    if (own.is_v4() != address.is_v4()) return false;
    return own.is_unspecified() || own == address;
}

std::string name_listener(const host::Listener& listener) {
    if (!listener.address.is_unspecified()) return listener.address.to_string();
    return listener.address.is_v4() ? "IPv4 addresses" : "IPv6 addresses";
}

// A name or a public address may lead to this host for others only. An address in one of its
// subnets is that of a container or a neighbour, and can be tried.
bool may_be_forwarded_here(const net::HostPort& at, const HostNetwork& network) {
    const auto listeners = network.listeners.find(at.port);
    const auto is_public = [](const auto& listener) { return !listener.address.is_loopback(); };
    const auto is_neighbour = [&](const auto& own) { return net::is_in_subnet(at.host, own); };
    return listeners != network.listeners.end() &&
           std::ranges::any_of(listeners->second, is_public) &&
           std::ranges::none_of(network.addresses, is_neighbour);
}

}  // namespace

net::HostPort published_at(const ServiceDefinition& service, const std::string& node_address) {
    return {service.address.empty() ? node_address : service.address, service.port};
}

Reach judge_reach(const ServiceDefinition& service,
                  const std::string& node_address,
                  const HostNetwork& network) {
    if (network.addresses.empty() || is_exempt_from_reach(service)) return {};
    const auto at = published_at(service, node_address);
    const bool is_lost = std::ranges::find(network.lost, at.host) != network.lost.end();
    if (is_lost && (at.port != 0 || at.host == node_address))
        return {Listening::not_there,
                "clients are sent to " + at.host + ", but its host does not have that address"};
    if (at.port == 0) return {};

    // A host behind NAT does not have its own address. Only loopback is wrong for certain there.
    const auto* own = net::find_address(network.addresses, at.host);
    boost::system::error_code is_name;
    const auto address = boost::asio::ip::make_address(at.host, is_name);
    const bool is_here = own != nullptr || address.is_loopback();
    if (is_name || (!is_here && at.host != node_address))
        return {may_be_forwarded_here(at, network) ? Listening::there : Listening::unknown};
    const auto listeners = network.listeners.find(at.port);
    if (listeners == network.listeners.end())
        return {Listening::nowhere, fmt::format("{} {}", no_listener_output, at.port)};

    const auto& routed = network.routed_to_loopback;
    const bool reaches_loopback =
        routed.contains("all") || (own != nullptr && routed.contains(own->interface));
    std::set<std::string> others;
    for (const auto& listener : listeners->second) {
        const bool is_local = listener.address.is_loopback();
        const bool may_be_behind_nat =
            is_local ? reaches_loopback && listener.address.is_v4() : !is_here;
        const bool are_both_local =
            is_local && address.is_loopback() && listener.address.is_v4() == address.is_v4();
        if (may_be_behind_nat || are_both_local || accepts_at(listener, address)) return {};
        if (others.size() < named_listeners_max) others.insert(name_listener(listener));
    }
    return {Listening::not_there,
            fmt::format("port {} is open only on {}, but clients are sent to {}",
                        at.port,
                        fmt::join(others, " and "),
                        at.host)};
}

Socket find_socket(const ServiceDefinition& service,
                   const std::string& node_address,
                   const HostNetwork& network) {
    if (service.port == 0 || is_exempt_from_reach(service)) return Socket::not_judged;
    const auto listeners = network.listeners.find(service.port);
    if (listeners == network.listeners.end()) return Socket::none;
    const auto at = published_at(service, node_address);
    const auto& name = at.host;
    boost::system::error_code is_no_address;
    const auto address = boost::asio::ip::make_address(name, is_no_address);
    const bool is_here =
        address.is_loopback() || net::find_address(network.addresses, name) != nullptr;
    const auto serves = [&](const host::Listener& listener) {
        const auto& own = listener.address;
        if (name == "localhost") return own.is_loopback() || own.is_unspecified();
        if (is_here) return accepts_at(listener, address);
        // A host behind NAT does not have its own address.
        return name == node_address ? !own.is_loopback() : !is_no_address && own == address;
    };
    auto found = !is_here && may_be_forwarded_here(at, network) ? Socket::other : Socket::none;
    for (const auto& listener : listeners->second) {
        if (!serves(listener)) continue;
        if (listener.is_tcp) return Socket::tcp;
        found = Socket::other;
    }
    return found;
}

}  // namespace agent::checks
