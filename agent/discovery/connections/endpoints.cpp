// Tested by: tests/system/close_dead_test.py
#include "agent/discovery/connections/endpoints.hpp"

#include "agent/base/net/endpoint.hpp"

#include <algorithm>
#include <iterator>

namespace agent::connections {

std::vector<host::Endpoint> endpoints_at(const catalog::InstanceView& instance,
                                         std::uint16_t port) {
    namespace ip = boost::asio::ip;
    std::vector<host::Endpoint> endpoints;
    for (const auto& text : catalog::lan_addresses(instance)) {
        boost::system::error_code error;
        auto address = ip::make_address(text, error);
        if (error || port == 0) continue;
        if (address.is_v6() && address.to_v6().is_v4_mapped())
            address = ip::make_address_v4(ip::v4_mapped, address.to_v6());
        endpoints.emplace_back(address, port);
    }
    return endpoints;
}

std::vector<host::Endpoint> endpoints_of(const catalog::InstanceView& instance) {
    const auto port = instance.record.port();
    auto endpoints = endpoints_at(instance, port);
    for (const auto& named : instance.record.ports())
        if (named.port != port)
            std::ranges::copy(endpoints_at(instance, named.port), std::back_inserter(endpoints));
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
