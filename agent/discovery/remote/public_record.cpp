#include "agent/discovery/remote/public_record.hpp"

#include "agent/discovery/remote/frame.hpp"

#include <utility>

namespace agent::remote {
namespace {

std::vector<Check> public_checks(const std::vector<Check>& checks, const std::string& service_id) {
    std::vector<Check> kept;
    for (const auto& [definition, status] : checks) {
        auto& check = kept.emplace_back();
        check.definition.id = definition.id;
        check.definition.name = definition.name;
        check.definition.service_id = service_id;
        if (definition.kind <= CheckKind::script) check.definition.kind = definition.kind;
        check.status.health = status.health;
    }
    return kept;
}

std::optional<Drain> public_drain(std::optional<Drain> drain) {
    if (drain) drain->by.clear();
    return drain;
}

template <class Address>
Address find_wan(const std::map<std::string, Address>& tagged) {
    for (const auto* tag : {"wan", "wan_ipv4", "wan_ipv6"})
        if (const auto found = tagged.find(tag); found != tagged.end()) return found->second;
    return {};
}

void use_wan(PublicRecord& record) {
    auto& [instance, node] = record;
    auto& service = instance.service;
    const bool is_at_node = service.address.empty() || service.address == node.address;
    const auto own = find_wan(std::exchange(service.tagged_addresses, {}));
    node.address = find_wan(std::exchange(node.tagged_addresses, {}));
    service.address = own.address;
    if (own.port != 0) service.port = own.port;
    if (own.address.empty() && !is_at_node) node.address.clear();
    instance.node_address = node.address;
}

}  // namespace

PublicRecord make_public(InstanceRecord instance, const NodeRecord& node, const std::string& site) {
    auto& service = instance.service;
    service.unit.clear();
    service.socket_path.clear();
    service.expect.reset();
    service.ephemeral = false;
    service.warm_up = {};
    service.registered_by.clear();
    instance.datacenter = site;
    instance.checks = public_checks(instance.checks, service.id);
    instance.drain = public_drain(std::move(instance.drain));
    instance.dns.reset();
    NodeRecord host;
    host.name = instance.node;
    host.id = node.id;
    host.address = node.address;
    host.datacenter = site;
    host.zone = node.zone;
    host.tagged_addresses = node.tagged_addresses;
    host.meta = node.meta;
    host.checks = public_checks(node.checks, "");
    host.drain = public_drain(node.drain);
    host.external = node.external;
    return {std::move(instance), std::move(host)};
}

PublicRecord make_public(const catalog::InstanceView& instance, const std::string& site, bool wan) {
    NodeRecord unknown;
    unknown.address = instance.record.node_address();
    unknown.external = instance.record.external();
    auto record = make_public(
        instance.record.unpack(), instance.node ? instance.node->record : unknown, site);
    if (wan) use_wan(record);
    return record;
}

catalog::InstanceView to_view(const PublicRecord& record) {
    catalog::InstanceView view(PackedRecord(record.instance));
    view.attach(std::make_shared<const catalog::NodeView>(catalog::NodeView{record.node}));
    return view;
}

std::uint64_t digest_of(const catalog::InstanceView& remote) {
    return digest_of(remote.record, digest_of(remote.node.get()));
}

std::uint64_t digest_of(const catalog::NodeView* node) {
    return node != nullptr ? hash_of(encode(node->record)) : 0;
}

std::uint64_t digest_of(const PackedRecord& record, std::uint64_t of_node) {
    return hash_of(record.octets(), of_node);
}

}  // namespace agent::remote
