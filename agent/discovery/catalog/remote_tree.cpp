#include "agent/discovery/catalog/remote_tree.hpp"

#include <algorithm>
#include <tuple>
#include <utility>

namespace agent::catalog {

void RemoteTree::put(const coord::CachedZnode& znode) {
    const auto below = std::string_view(znode.path).substr(sites::remote_root.size() + 1);
    if (below.find('/') == std::string_view::npos) return;
    auto name = parse_remote_path(znode.path);
    if (!name) return skipped_.add(znode.path, "its name is not <id>@<node>@<site>");
    auto instance = read(*name, znode);
    if (instance.value)
        skipped_.forget(znode.path);
    else
        skipped_.add(znode.path, instance.error);
    note(std::move(*name), std::move(instance.value), to_index(znode.stat.mzxid));
}

void RemoteTree::removed(std::string_view path, coord::Zxid zxid) {
    skipped_.forget(path);
    if (auto name = parse_remote_path(path)) note(std::move(*name), std::nullopt, to_index(zxid));
}

// The path counts, not the names in the data.
Parsed<InstanceView> RemoteTree::read(const RemoteName& name, const coord::CachedZnode& znode) {
    const auto lines = split_remote(znode.data);
    auto record = decode_instance(lines.instance);
    if (!record.value) return {std::nullopt, std::move(record.error)};
    auto node = read_node(name, lines.node);
    if (!node.value) return {std::nullopt, std::move(node.error)};
    record.value->service.name = name.service;
    record.value->service.id = name.id;
    record.value->node = name.node;
    record.value->datacenter = name.site;
    InstanceView instance(PackedRecord(*record.value),
                          to_index(znode.stat.czxid),
                          to_index(znode.stat.mzxid),
                          znode.stat.mtime);
    instance.attach(std::move(*node.value));
    return {std::move(instance), {}};
}

Parsed<std::shared_ptr<const NodeView>> RemoteTree::read_node(const RemoteName& name,
                                                              std::string_view json) {
    constexpr std::size_t unused_nodes_min = 1000;
    auto key = name.site + '\n' + name.node + '\n' + std::string(json);
    const auto known = nodes_.find(key);
    if (auto node = known == nodes_.end() ? nullptr : known->second.lock()) return {node, {}};
    auto record = decode_node(json);
    if (!record.value) return {std::nullopt, std::move(record.error)};
    record.value->name = name.node;
    record.value->datacenter = name.site;
    if (nodes_.size() > 2 * nodes_in_use_ + unused_nodes_min) {
        std::erase_if(nodes_, [](const auto& one) { return one.second.expired(); });
        nodes_in_use_ = nodes_.size();
    }
    auto node = std::make_shared<const NodeView>(NodeView{std::move(*record.value)});
    nodes_.insert_or_assign(std::move(key), node);
    return {std::move(node), {}};
}

void RemoteTree::note(RemoteName name, std::optional<InstanceView> instance, CatalogIndex at) {
    auto& edit = edits_[std::move(name.service)][std::move(name.site)];
    edit.instances.insert_or_assign({std::move(name.node), std::move(name.id)},
                                    std::move(instance));
    edit.index = std::max(edit.index, at);
}

void RemoteTree::remove_all(const std::string& service) {
    const auto found = services_.find(service);
    if (found == services_.end()) return;
    for (const auto& part : found->second) {
        auto& edit = edits_[service][part.site].instances;
        for (const auto& instance : part.instances)
            edit.try_emplace(
                {std::string(instance.record.node()), std::string(instance.record.id())});
    }
}

void RemoteTree::drop(const std::string& service) {
    edits_.erase(service);
    remove_all(service);
}

void RemoteTree::restore(const std::string& service, const std::vector<SitePart>& parts) {
    for (const auto& saved : parts) {
        auto& part = services_[service].emplace_back(
            SitePart{.site = saved.site, .instances = saved.instances, .index = saved.index});
        for (const auto& instance : part.instances) count(part, instance, 1);
    }
    unconfirmed_.push_back(service);
}

std::set<std::string> RemoteTree::take_changed() {
    for (const auto& service : std::exchange(unconfirmed_, {})) remove_all(service);
    std::set<std::string> changed;
    for (auto& [service, of_sites] : std::exchange(edits_, {})) {
        auto& parts = services_[service];
        for (auto& [site, edit] : of_sites) {
            const auto part = std::ranges::find(parts, site, &SitePart::site);
            apply(part == parts.end() ? parts.emplace_back(SitePart{site}) : *part, edit);
        }
        std::erase_if(parts, [](const auto& part) { return part.instances.empty(); });
        if (parts.empty()) services_.erase(service);
        changed.insert(changed.end(), service);
    }
    return changed;
}

// The receiver keeps to the limit. This one has room for what several sites add at the same moment.
void RemoteTree::apply(SitePart& part, Edit& edit) {
    std::vector<const InstanceView*> gone;
    std::vector<InstanceView> come;
    for (auto& [key, instance] : edit.instances) {
        for (const auto& before : part.instances.with_id(key.first, key.second)) {
            gone.push_back(&before);
            count(part, before, -1);
            if (instance && instance->state() == before.state())
                instance->since_ms = before.since_ms;
        }
        if (!instance) continue;
        if (size() >= 2 * sites::remote_instances_max) {
            skipped_.add(sites::remote_root, "there are too many instances of other sites");
            continue;
        }
        count(part, *instance, 1);
        come.push_back(std::move(*instance));
    }
    part.instances = part.instances.changed(gone, std::move(come));
    if (edit.index != CatalogIndex()) part.index = edit.index;
}

void RemoteTree::count(SitePart& part, const InstanceView& instance, int by) {
    const auto step = static_cast<std::size_t>(by);  // It wraps around for -1.
    count_.add(by);
    if (instance.is_healthy()) part.healthy += step;
    if ((sizes_[part.site] += step) == 0) sizes_.erase(part.site);
}

}  // namespace agent::catalog
