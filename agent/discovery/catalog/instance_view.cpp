#include "agent/discovery/catalog/instance_view.hpp"

#include "agent/base/net/endpoint.hpp"

#include <algorithm>
#include <tuple>
#include <utility>

namespace agent::catalog {
namespace {

bool has_colon(std::string_view address) { return address.find(':') != std::string_view::npos; }

// The place of an IPv6 address is the second.
LanAddresses by_family(std::string_view address) {
    LanAddresses addresses;
    addresses.at(has_colon(address) ? 1 : 0) = address;
    return addresses;
}

void take_tagged(LanAddresses& addresses, std::string_view tag, const std::string& address) {
    const bool is_v6 = has_colon(address);
    if (tag == (is_v6 ? "lan_ipv6" : "lan_ipv4") && net::is_ip_address(address))
        addresses.at(is_v6 ? 1 : 0) = address;
}

// A hostname becomes a CNAME, which stands for both families.
LanAddresses keep_hostname(LanAddresses addresses) {
    auto& [first, second] = addresses;
    if (!first.empty() && !second.empty() && !net::is_ip_address(first)) second.clear();
    return addresses;
}

}  // namespace

bool has_short_name_of_node(const InstanceView& instance) {
    const auto address = instance.record.address();
    const auto node = instance.record.node();
    const auto name = node.substr(0, node.find('.'));
    return instance.node && address.size() == name.size() &&
           fold_case(address) == fold_case(name) &&
           net::is_ip_address(instance.node->record.address);
}

LanAddresses lan_addresses(const NodeRecord& node) {
    auto addresses = by_family(node.address);
    for (const auto& [tag, address] : node.tagged_addresses) take_tagged(addresses, tag, address);
    return keep_hostname(std::move(addresses));
}

LanAddresses lan_addresses(const InstanceView& instance) {
    const bool is_at_node = instance.record.address().empty()
                                ? instance.node && !instance.node->record.tagged_addresses.empty()
                                : has_short_name_of_node(instance);
    auto addresses =
        is_at_node ? lan_addresses(instance.node->record) : by_family(instance.address());
    for (const auto& [tag, tagged] : instance.record.tagged_addresses())
        take_tagged(addresses, tag, tagged.address);
    return keep_hostname(std::move(addresses));
}

void attach(InstanceView& instance, std::shared_ptr<const NodeView> node) {
    instance.node = std::move(node);
    instance.health = instance.record.health();
    instance.maintenance = instance.draining = false;
    const auto take = [&](const std::optional<Drain>& drain) {
        if (drain) (drain->now ? instance.maintenance : instance.draining) = true;
    };
    take(instance.record.drain());
    if (!instance.node) return;
    instance.health = std::max(instance.health, aggregate(instance.node->record));
    take(instance.node->record.drain);
}

bool is_serving(const InstanceView& instance) {
    return instance.health != Health::critical && !instance.maintenance && !instance.draining;
}

bool in_order(const InstanceView& a, const InstanceView& b) {
    const auto order_of = [](const InstanceView& instance) {
        const auto& record = instance.record;
        return std::tuple(instance.hold != Hold::none, record.node(), record.id(), record.znode());
    };
    return order_of(a) < order_of(b);
}

std::string_view InstanceView::address() const {
    const auto own = record.address();
    if (!own.empty()) return own;
    if (node && !node->record.address.empty()) return node->record.address;
    return record.node_address();
}

std::string_view InstanceView::zone() const {
    const auto own = record.zone();
    return own.empty() && node ? std::string_view(node->record.zone) : own;
}

}  // namespace agent::catalog
