#include "agent/status/overview/clients.hpp"

#include "agent/base/host/callers.hpp"
#include "agent/base/model/field_json.hpp"

#include <algorithm>
#include <map>
#include <set>
#include <unistd.h>
#include <utility>

namespace agent::overview {

std::vector<InstanceAddress> addresses_of(const catalog::ServiceView& service) {
    std::set<InstanceAddress> all;
    for (const auto& instance : service.instances) {
        const auto [first, second] = catalog::lan_addresses(instance);
        for (const auto& text : {std::string(instance.address()), first, second}) {
            boost::system::error_code is_name;
            const auto address = boost::asio::ip::make_address(text, is_name);
            if (is_name || instance.record.port() == 0) continue;
            const auto only_on = address.is_loopback() ? instance.record.node() : "";
            all.insert({text, instance.record.port(), std::string(only_on)});
        }
    }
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
    std::ranges::stable_sort(units, std::greater(), &ClientUnit::connections);
    if (units.size() <= client_units_max) return units;
    ClientUnit others;
    for (; units.size() >= client_units_max; units.pop_back())
        others.connections += units.back().connections;
    units.push_back(others);
    return units;
}

Clients find_clients(const std::vector<InstanceAddress>& instances, const std::string& node) {
    host::ConnectionCounts wanted;
    for (const auto& [text, port, only_on] : instances) {
        boost::system::error_code is_name;
        const auto address = boost::asio::ip::make_address(text, is_name);
        if (!is_name && (only_on.empty() || only_on == node)) wanted[{address, port}] = 0;
    }
    auto connections = host::find_openers(wanted);
    if (!connections) return {.why = connections.error().message()};
    std::erase_if(*connections, [agent_user = ::geteuid()](const host::Opener& opener) {
        return !opener.is_open || (opener.has_freebind && opener.user == agent_user);
    });
    if (connections->empty()) return {};
    auto groups = host::list_control_groups();
    return {sum_clients(*connections, [&](const host::Opener& opener) {
        return ClientUnit{innermost_unit(groups[opener.control_group]),
                          host::name_of_user(opener.user)};
    })};
}

}  // namespace agent::overview
