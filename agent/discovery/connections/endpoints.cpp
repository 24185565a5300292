// Tested by: tests/system/close_dead_test.py
#include "agent/discovery/connections/endpoints.hpp"

#include "agent/base/net/endpoint.hpp"
#include "agent/discovery/catalog/named_ports.hpp"

#include <algorithm>

namespace agent::connections {
namespace {

std::vector<host::Endpoint> as_endpoints(const catalog::LanAddresses& addresses,
                                         std::uint16_t port) {
    namespace ip = boost::asio::ip;
    std::vector<host::Endpoint> endpoints;
    for (const auto& text : addresses) {
        boost::system::error_code error;
        auto address = ip::make_address(text, error);
        if (error || port == 0) continue;
        if (address.is_v6() && address.to_v6().is_v4_mapped())
            address = ip::make_address_v4(ip::v4_mapped, address.to_v6());
        endpoints.emplace_back(address, port);
    }
    return endpoints;
}

}  // namespace

std::vector<host::Endpoint> endpoints_at(const catalog::InstanceView& instance,
                                         std::uint16_t port) {
    return as_endpoints(catalog::lan_addresses(instance), port);
}

std::vector<host::Endpoint> endpoints_of(const catalog::InstanceView& instance) {
    const auto port = instance.record.port();
    auto endpoints = endpoints_at(instance, port);
    for (const auto& named : catalog::named_ports(instance)) {
        if (named.port == port || named.is_of_mesh()) continue;
        for (const auto& endpoint : as_endpoints(named.addresses(instance), named.port))
            if (std::ranges::count(endpoints, endpoint) == 0) endpoints.push_back(endpoint);
    }
    return endpoints;
}

bool is_among(const catalog::InstanceView& instance, const std::set<host::Endpoint>& endpoints) {
    return !endpoints.empty() &&
           std::ranges::any_of(endpoints_at(instance, instance.record.port()),
                               [&](const auto& one) { return endpoints.contains(one); });
}

std::string format_endpoint(const host::Endpoint& endpoint) {
    return net::format(net::HostPort{endpoint.address().to_string(), endpoint.port()});
}

}  // namespace agent::connections
