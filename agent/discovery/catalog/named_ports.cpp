// Tested by: tests/system/client_habits_test.py
#include "agent/discovery/catalog/named_ports.hpp"

#include "agent/base/model/tagged_address.hpp"
#include "agent/discovery/catalog/any_case.hpp"

#include <optional>
#include <utility>

namespace agent::catalog {
namespace {

// Returns what follows a wildcard address, such as ":9000"; nothing for any other address.
std::optional<std::string> after_wildcard(std::string_view text) {
    for (const std::string_view any : {"0.0.0.0", "[::]", "::", ""}) {
        if (!text.starts_with(any)) continue;
        const auto rest = text.substr(any.size());
        if (rest.empty() || (rest.starts_with(':') && rest.find_last_not_of("0123456789") == 0))
            return std::string(rest);
    }
    return std::nullopt;
}

// Servers often publish the address on which they listen, or the short name of their host. Clients on
// other hosts need the instance's address instead, for which an empty host stands.
net::WrittenHost read_for_clients(const InstanceView& instance, std::string_view address) {
    const auto text = without_url_parts(address);
    const auto port = after_wildcard(text);
    auto at = net::read_host(port ? "localhost" + *port : std::string(text));
    const auto node = instance.record.node();
    if (instance.node && is_same_name(at.host, node.substr(0, node.find('.'))))
        at.host = instance.node->record.address;
    const bool is_local = text != address && net::is_loopback_host(at.host) &&
                          !net::is_loopback_host(std::string(instance.address()));
    if (port || is_local || at.host == instance.address()) at.host.clear();
    return at;
}

}  // namespace

std::vector<OfferedPort> named_ports(const InstanceView& instance) {
    std::vector<OfferedPort> all;
    for (const auto& [tag, tagged] : instance.record.tagged_addresses()) {
        if (is_network_tag(tag)) continue;
        auto at = read_for_clients(instance, tagged.address);
        if (tagged.port != 0) at.port = tagged.port;
        if (at.fault.empty() && at.port != 0) all.push_back({tag, at.port, std::move(at.host)});
    }
    for (auto& named : instance.record.ports())
        if (named.port != 0) all.push_back({std::move(named.name), named.port});
    return all;
}

}  // namespace agent::catalog
