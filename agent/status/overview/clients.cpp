#include "agent/status/overview/clients.hpp"

#include "agent/base/host/callers.hpp"
#include "agent/base/model/field_json.hpp"
#include "agent/base/model/service.hpp"
#include "agent/base/net/interfaces.hpp"
#include "agent/discovery/catalog/named_ports.hpp"

#include <algorithm>
#include <map>
#include <set>
#include <unistd.h>
#include <utility>

namespace agent::overview {
namespace {

// Sorts the clients, and sums up those beyond the limit in one that has no name.
template <class Client>
void keep_busiest(std::vector<Client>& clients) {
    std::ranges::stable_sort(clients, std::greater(), &Client::connections);
    if (clients.size() <= client_units_max) return;
    Client others;
    for (; clients.size() >= client_units_max; clients.pop_back())
        others.connections += clients.back().connections;
    clients.push_back(others);
}

std::vector<ClientAddress> sum_callers(const std::set<host::Endpoint>& peers) {
    std::map<std::string, std::uint32_t> counts;
    for (const auto& peer : peers) ++counts[peer.address().to_string()];
    std::vector<ClientAddress> callers;
    for (const auto& [address, count] : counts) callers.push_back({address, count});
    keep_busiest(callers);
    return callers;
}

// The host's list lacks the sockets of a container that has a network of its own.
bool sees_all_clients(const host::Network& network, const std::set<host::Endpoint>& instances) {
    const auto own = network.list_addresses();
    const bool has_containers = network.has_container_links();
    return std::ranges::all_of(instances, [&](const host::Endpoint& at) {
        return at.address().is_loopback() ||
               (!has_containers && net::find_address(own, at.address().to_string()) != nullptr);
    });
}

}  // namespace

std::vector<InstanceAddress> addresses_of(const catalog::InstanceView& instance) {
    std::set<InstanceAddress> all;
    const auto add = [&](const std::string& text, std::uint16_t port) {
        boost::system::error_code is_name;
        const auto address = boost::asio::ip::make_address(text, is_name);
        if (is_name || port == 0) return;
        all.insert({text, port, std::string(address.is_loopback() ? instance.record.node() : "")});
    };
    const auto ports = catalog::named_ports(instance);
    const std::string main_address(instance.address());
    const auto [first, second] = catalog::lan_addresses(instance);
    for (const auto& text : {main_address, first, second}) {
        add(text, instance.record.port());
        for (const auto& named : ports)
            add(named.address.empty() ? text : named.address, named.port);
    }
    return {all.begin(), all.end()};
}

std::vector<InstanceAddress> addresses_of(const catalog::ServiceView& service) {
    std::set<InstanceAddress> all;
    for (const auto& instance : service.instances)
        for (auto& address : addresses_of(instance)) all.insert(std::move(address));
    return {all.begin(), all.end()};
}

std::string innermost_unit(std::string_view control_group) {
    constexpr std::size_t name_bytes_max = 100;
    while (!control_group.empty()) {
        const auto slash = control_group.rfind('/');
        const auto name = control_group.substr(slash + 1);
        if (name.ends_with(".service") || name.ends_with(".scope"))
            return valid_utf8(name, name_bytes_max);
        control_group = control_group.substr(0, slash == std::string_view::npos ? 0 : slash);
    }
    return {};
}

std::vector<ClientUnit> sum_clients(const std::vector<host::Opener>& connections,
                                    const std::function<ClientUnit(const host::Opener&)>& name) {
    std::map<std::pair<std::uint64_t, std::uint32_t>, std::uint32_t> by_group;
    for (const auto& opener : connections) ++by_group[{opener.control_group, opener.user}];
    std::map<std::pair<std::string, std::string>, std::uint32_t> by_name;
    for (const auto& [opener, count] : by_group) {
        const auto named = name({.user = opener.second, .control_group = opener.first});
        by_name[{named.unit, named.user}] += count;
    }
    std::vector<ClientUnit> units;
    units.reserve(by_name.size());
    for (const auto& [names, count] : by_name) units.push_back({names.first, names.second, count});
    keep_busiest(units);
    return units;
}

Clients find_clients(const host::Network& network,
                     const std::vector<InstanceAddress>& instances,
                     const std::string& node) {
    std::set<host::Endpoint> wanted;
    for (const auto& [text, port, only_on] : instances) {
        boost::system::error_code is_name;
        const auto address = boost::asio::ip::make_address(text, is_name);
        if (!is_name && (only_on.empty() || only_on == node)) wanted.emplace(address, port);
    }
    if (wanted.empty()) return {};
    std::vector<host::Opener> openers;
    std::set<host::Endpoint> of_this_host;  // the clients' ends
    std::set<host::Endpoint> peers;
    const auto agent_user = ::geteuid();
    const auto listed = network.visit_connections([&](const host::TcpConnection& one) {
        if (one.is_established && wanted.contains(one.own) && peers.size() < host::connections_max)
            peers.insert(one.peer);
        if (!wanted.contains(one.peer) || of_this_host.size() >= host::connections_max) return;
        of_this_host.insert(one.own);
        const bool is_check = one.has_freebind && one.user == agent_user;
        if (one.is_established && one.inode != 0 && !is_check)
            openers.push_back({.user = one.user, .control_group = one.control_group});
    });
    if (!listed) return {.why = listed.error().message()};
    for (const auto& end : of_this_host) peers.erase(end);
    Clients clients{.callers = sum_callers(peers),
                    .is_complete = sees_all_clients(network, wanted)};
    if (openers.empty()) return clients;
    auto groups = host::list_control_groups();
    clients.units = sum_clients(openers, [&](const host::Opener& opener) {
        return ClientUnit{innermost_unit(groups[opener.control_group]),
                          host::name_of_user(opener.user)};
    });
    return clients;
}

std::vector<HostClient> join_clients(const std::map<std::string, std::vector<ClientUnit>>& units,
                                     std::map<std::string, std::uint32_t> callers) {
    std::vector<HostClient> all;
    for (const auto& [name, of_host] : units) {
        auto& unnamed = callers[name];
        for (const auto& unit : of_host) {
            all.push_back({name, unit});
            unnamed -= std::min(unnamed, unit.connections);
        }
    }
    for (const auto& [name, count] : callers)
        if (count > 0) all.push_back({name, {.connections = count}});
    std::ranges::stable_sort(
        all, std::greater(), [](const auto& one) { return one.unit.connections; });
    return all;
}

}  // namespace agent::overview
