#include "agent/discovery/catalog/agentless_drains.hpp"

#include <utility>

namespace agent::catalog {

void AgentlessDrains::put(const std::string& node, const coord::CachedZnode& znode) {
    auto& host = hosts_[node];
    host.path = znode.path;
    host.unread = znode.data;
    host.modified_ms = znode.stat.mtime;
    host.modify_index = to_index(znode.stat.mzxid);
}

void AgentlessDrains::assume(const std::string& node, registry::Drained drained) {
    hosts_.try_emplace(node, Host{registry::drained_path(node), {}, std::move(drained)});
}

void AgentlessDrains::forget(const std::string& node) { hosts_.erase(node); }

void AgentlessDrains::read(Host& host) {
    const auto text = std::exchange(host.unread, std::nullopt);
    if (!text) return;
    auto read = registry::decode_drained(*text);
    if (!read.value) return skipped_.add(host.path, read.error);
    skipped_.forget(host.path);
    host.drained = std::move(*read.value);
}

void AgentlessDrains::apply(InstanceView& instance, bool is_changed) {
    const auto host = hosts_.find(instance.record.node());
    if (host == hosts_.end() && !is_changed) return;
    std::optional<Drain> drain;
    bool is_only_in_list = false;  // No agent publishes the drain of a single external instance.
    if (host != hosts_.end()) {
        read(host->second);
        const auto& drained = host->second.drained;
        drain = drained.find(std::string(instance.record.id()));
        is_only_in_list = drain && instance.record.external();
        if (!drain) drain = drained.host;
    }
    if ((!drain && !is_changed) || drain == instance.record.drain()) return;
    auto record = instance.record.unpack();
    const auto source = record.service.meta.find(external_source_key);
    if (record.drain && source != record.service.meta.end() && record.drain->by == source->second)
        return;
    instance.is_drain_assumed = drain && !is_only_in_list;
    record.drain = std::move(drain);
    instance.replace(record);
    if (host == hosts_.end()) return;
    instance.since_ms = host->second.modified_ms;
    instance.changed_at = {};
}

void AgentlessDrains::assume_without_node(InstanceView& instance, bool has_node) {
    if (instance.is_drain_assumed) {
        auto record = instance.record.unpack();
        record.drain.reset();
        instance.replace(record);
        instance.is_drain_assumed = false;
    }
    if (!has_node && !instance.record.drain()) apply(instance, false);
}

bool AgentlessDrains::has_since(const InstanceView& instance) {
    if (!has(instance.record)) return false;
    const auto& host = hosts_.find(instance.record.node())->second;
    const auto seen_at =
        host.drained.host && instance.node ? instance.node->modify_index : instance.modify_index;
    return host.modify_index == CatalogIndex() || host.modify_index > seen_at ||
           instance.is_drained();
}

bool AgentlessDrains::has(const PackedRecord& instance) {
    const auto host = hosts_.find(instance.node());
    if (host == hosts_.end()) return false;
    read(host->second);
    const auto& drained = host->second.drained;
    return drained.host || drained.find(std::string(instance.id()));
}

}  // namespace agent::catalog
