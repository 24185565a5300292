#include "http/server/catalog_view.hpp"

#include "http/server/address_index.hpp"

#include <set>

namespace http {
namespace {

constexpr std::size_t server_nodes_max = 100;

std::vector<std::string> tags_of(const agent::catalog::ServiceView& view) {
    std::set<std::string_view> tags;
    for (const auto& instance : view.instances) {
        for (const auto tag : instance.record.tags()) tags.insert(tag);
    }
    return {tags.begin(), tags.end()};
}

StatusCounts count_statuses(const agent::catalog::ServiceView& view) {
    StatusCounts counts{};
    for (const auto& instance : view.instances) {
        const auto health = static_cast<std::size_t>(instance.health);
        const bool is_held = instance.hold != agent::catalog::Hold::none;
        ++counts.at(is_held ? 5 : instance.draining ? 4 : instance.maintenance ? 3 : health);
    }
    return counts;
}

bool is_same(const agent::catalog::InstanceView& a, const agent::catalog::InstanceView& b) {
    return a.modify_index == b.modify_index && a.node == b.node && a.health == b.health &&
           a.maintenance == b.maintenance && a.draining == b.draining;
}

// Touches the nodes whose instances were added, removed or changed. Both lists have the same order.
void touch_nodes(const agent::catalog::Instances& before,
                 const agent::catalog::Instances& after,
                 Touched& touched) {
    auto old = before.begin();
    auto now = after.begin();
    while (old != before.end() || now != after.end()) {
        const bool gone = now == after.end() || (old != before.end() && in_order(*old, *now));
        const bool came = !gone && (old == before.end() || in_order(*now, *old));
        if (gone || came || !is_same(*old, *now)) {
            auto key = node_key(gone ? old->record.node() : now->record.node());
            if (touched.keys.empty() || touched.keys.back() != key) {
                touched.keys.push_back(std::move(key));
            }
        }
        if (!came) ++old;
        if (!gone) ++now;
    }
}

}  // namespace

std::string service_key(std::string_view service) { return "service " + agent::fold_case(service); }
std::string node_key(std::string_view node) { return "node " + agent::fold_case(node); }
std::string kv_key(std::string_view key) { return "kv " + std::string(key); }
std::string kv_prefix_key(std::string_view prefix) { return "kvs " + std::string(prefix); }

void CatalogView::apply(const agent::catalog::Change<agent::catalog::ServiceView>& change,
                        Touched& touched) {
    static const agent::catalog::Instances none;
    const auto& [before, after] = change;
    const auto& had = before ? before->instances : none;
    const auto& has = after ? after->instances : none;
    const auto& name = (after ? after : before)->name;
    auto tags = after ? tags_of(*after) : std::vector<std::string>();
    const auto known = services_.find(name);
    const bool same_tags = known == services_.end() ? tags.empty() : known->second.tags == tags;
    if (had.empty() != has.empty() || !same_tags) touched.keys.emplace_back(services_key);
    touch_nodes(had, has, touched);
    if (addresses_) addresses_->apply(change);
    touched.keys.push_back(service_key(name));
    if (after)
        services_.insert_or_assign(name, Service{after, std::move(tags), count_statuses(*after)});
    else
        services_.erase(name);
}

Touched CatalogView::apply(const agent::catalog::Publication& publication, TimePoint now) {
    Touched touched;
    const auto index = std::max<std::uint64_t>(1, static_cast<std::uint64_t>(publication.index));
    touched.restored = index < index_;
    index_ = index;
    const bool is_news = synced_ != publication.synced || connected_ != publication.connected;
    const bool is_first = connected_at_ == TimePoint{};
    if (is_first || (connected_ && synced_)) lost_at_ = now;
    synced_ = publication.synced;
    if (connected_ || publication.connected || is_first) connected_at_ = now - publication.age;
    connected_ = publication.connected;
    directory_ = publication.directory;
    for (const auto& change : publication.nodes) {
        if (addresses_) addresses_->apply(change);
        const auto& [before, after] = change;
        const auto& name = (after ? after : before)->record.name;
        touched.keys.push_back(node_key(name));
        if (after)
            nodes_.insert_or_assign(name, after);
        else
            nodes_.erase(name);
        const auto& server = after ? after->record.raft_id : std::string();
        if (server.empty()) continue;
        if (server_nodes_.size() >= server_nodes_max) server_nodes_.clear();
        server_nodes_.insert_or_assign(server, name);
    }
    if (!touched.keys.empty()) touched.keys.emplace_back(nodes_key);
    for (const auto& change : publication.services) apply(change, touched);
    if (!touched.keys.empty()) touched.keys.emplace_back(all_key);
    if (is_news || !touched.keys.empty()) touched.keys.emplace_back(overview_key);
    std::sort(touched.keys.begin(), touched.keys.end());
    touched.keys.erase(std::unique(touched.keys.begin(), touched.keys.end()), touched.keys.end());
    return touched;
}

const AddressIndex& CatalogView::addresses() {
    if (addresses_) return *addresses_;
    addresses_ = std::make_shared<AddressIndex>();
    for (const auto& [name, node] : nodes_)
        addresses_->apply(agent::catalog::Change<agent::catalog::NodeView>{nullptr, node});
    for (const auto& [name, one] : services_)
        addresses_->apply(agent::catalog::Change<agent::catalog::ServiceView>{nullptr, one.view});
    return *addresses_;
}

std::chrono::milliseconds CatalogView::last_contact(TimePoint now) const {
    const bool is_new = connected_at_ == TimePoint{};  // nothing was published yet
    if (connected_ || is_new) return std::chrono::milliseconds(0);
    return std::chrono::duration_cast<std::chrono::milliseconds>(now - connected_at_);
}

bool CatalogView::is_connecting(TimePoint now) const {
    constexpr std::chrono::seconds connects_within{2};
    return !(connected_ && synced_) && now - lost_at_ < connects_within;
}

std::shared_ptr<const agent::catalog::ServiceView>
CatalogView::find_service(std::string_view name) const {
    const auto [first, last] = services_.equal_range(agent::catalog::AnyCase{name});
    std::vector<std::shared_ptr<const agent::catalog::ServiceView>> spellings;
    for (auto at = first; at != last; ++at) spellings.push_back(at->second.view);
    return agent::catalog::unite(spellings);
}

std::shared_ptr<const agent::catalog::NodeView>
CatalogView::find_node(std::string_view name) const {
    auto found = nodes_.find(name);
    if (found == nodes_.end()) found = nodes_.find(agent::catalog::AnyCase{name});
    return found == nodes_.end() ? nullptr : found->second;
}

std::uint64_t CatalogView::service_index(std::string_view service) const {
    const auto view = find_service(service);
    if (!view) return index_;
    return std::max<std::uint64_t>(1, static_cast<std::uint64_t>(view->index));
}

}  // namespace http
