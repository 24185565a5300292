// Tested by: tests/system/client_habits_test.py
#include "agent/discovery/catalog/named_ports.hpp"

#include "agent/base/model/tagged_address.hpp"

#include <utility>

namespace agent::catalog {

std::vector<OfferedPort> named_ports(const InstanceView& instance) {
    std::vector<OfferedPort> all;
    for (const auto& [tag, tagged] : instance.record.tagged_addresses()) {
        if (is_network_tag(tag)) continue;
        auto at = read_tagged_host(tagged.address);
        if (tagged.port != 0) at.port = tagged.port;
        if (at.host == instance.address()) at.host.clear();
        if (at.fault.empty() && at.port != 0) all.push_back({tag, at.port, std::move(at.host)});
    }
    for (auto& named : instance.record.ports())
        if (named.port != 0) all.push_back({std::move(named.name), named.port});
    return all;
}

}  // namespace agent::catalog
