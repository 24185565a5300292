#include "http/server/catalog_view.hpp"

#include "agent/discovery/catalog/abroad.hpp"
#include "http/server/address_index.hpp"

#include <algorithm>
#include <iterator>
#include <set>
#include <tuple>

namespace http {
namespace {

constexpr std::size_t server_nodes_max = 100;

std::size_t status_of(const agent::catalog::InstanceView& instance) {
    using agent::catalog::State;
    const bool is_silent = instance.is_silent() && instance.state() < State::critical;
    return static_cast<std::size_t>(is_silent ? State::critical : instance.state());
}

using TagUses = std::map<std::string_view, std::ptrdiff_t>;

void count_instance(const agent::catalog::Instances::Change& instance,
                    StatusCounts& counts,
                    TagUses& tags) {
    if (instance.before != nullptr) {
        --counts.at(status_of(*instance.before));
        for (const auto tag : instance.before->record.tags()) --tags[tag];
    }
    if (instance.after != nullptr) {
        ++counts.at(status_of(*instance.after));
        for (const auto tag : instance.after->record.tags()) ++tags[tag];
    }
}

// Adds `more` to the uses of the service's tags. Returns whether a tag has come or gone.
bool count_tags(CatalogView::Service& service, TagUses more) {
    bool has_unused = false;
    std::erase_if(more, [&](const auto& tag) {
        const auto known = std::ranges::lower_bound(service.tags, tag.first, std::less<>());
        if (known == service.tags.end() || *known != tag.first) return false;
        auto& uses = service.tag_uses[static_cast<std::size_t>(known - service.tags.begin())];
        uses += tag.second;
        has_unused = has_unused || uses == 0;
        return true;
    });
    if (more.empty() && !has_unused) return false;
    auto old_tags = std::exchange(service.tags, {});
    const auto old_uses = std::exchange(service.tag_uses, {});
    const auto add = [&](std::string tag, std::ptrdiff_t uses) {
        if (uses == 0) return;
        service.tags.push_back(std::move(tag));
        service.tag_uses.push_back(uses);
    };
    auto next = more.begin();
    for (std::size_t old = 0; old < old_tags.size(); ++old) {
        for (; next != more.end() && next->first < old_tags[old]; ++next)
            add(std::string(next->first), next->second);
        add(std::move(old_tags[old]), old_uses[old]);
    }
    for (; next != more.end(); ++next) add(std::string(next->first), next->second);
    return true;
}

bool is_registration(const agent::catalog::Instances::Change& instance) {
    const auto& [before, after] = instance;
    if (before == nullptr || after == nullptr || before->address() != after->address()) return true;
    return !before->record.is_same(after->record) &&
           before->record.unpack().service != after->record.unpack().service;
}

// Returns whether a site or one of its tags has come or gone. `before` may be null. Adds the sites
// in which an instance has come, changed or gone to `changed`.
bool count_remote(CatalogView::RemoteCounts& remote_counts,
                  const agent::catalog::ServiceView* before,
                  const agent::catalog::ServiceView& after,
                  std::set<std::string>& changed) {
    bool is_new = std::erase_if(remote_counts.by_site, [&](const auto& site) {
                      if (after.abroad->find(site.first) != nullptr) return false;
                      changed.insert(site.first);
                      return true;
                  }) > 0;
    for (const auto& part : after.abroad->parts) {
        const auto* const was = before == nullptr ? nullptr : before->abroad->find(part.site);
        const auto& instances =
            was == nullptr ? agent::catalog::instances_of(nullptr) : was->instances;
        auto& service = remote_counts.by_site[part.site];
        TagUses tags;
        for (const auto& instance : part.instances.changes_since(instances)) {
            count_instance(instance, service.counts, tags);
            if (!changed.contains(part.site) && is_registration(instance))
                changed.insert(part.site);
        }
        is_new = count_tags(service, std::move(tags)) || was == nullptr || is_new;
    }
    return is_new;
}

// The facts about sites that lists depend on.
auto states_of(const agent::sites::Sites* sites) {
    std::vector<std::tuple<std::string, agent::sites::SiteState, bool, std::vector<std::string>>>
        states;
    if (sites == nullptr) return states;
    for (const auto& site : sites->all)
        states.emplace_back(
            site.name, site.record.state, site.is_drained(), site.record.exceptions);
    return states;
}

bool is_same_on_node(const agent::catalog::InstanceView& a, const agent::catalog::InstanceView& b) {
    return a.modify_index == b.modify_index && a.node == b.node && a.state() == b.state();
}

}  // namespace

std::string service_key(std::string_view service) { return "service " + agent::fold_case(service); }
std::string node_key(std::string_view node) { return "node " + agent::fold_case(node); }
std::string kv_key(std::string_view key) { return "kv " + std::string(key); }
std::string kv_prefix_key(std::string_view prefix) { return "kvs " + std::string(prefix); }

void CatalogView::apply(const agent::catalog::Change<agent::catalog::ServiceView>& change,
                        Touched& touched) {
    const auto& name = change.either().name;
    auto& service = services_[name];
    const auto before = std::exchange(service.view, change.after);
    service.changed_at = version_;
    TagUses tags;
    bool is_registered = false;
    for (const auto& instance :
         agent::catalog::changed_instances(before.get(), change.after.get())) {
        count_instance(instance, service.counts, tags);
        is_registered = is_registered || is_registration(instance);
        if (instance.before != nullptr && instance.after != nullptr &&
            is_same_on_node(*instance.before, *instance.after))
            continue;
        auto key = node_key(instance.either().record.node());
        if (touched.keys.empty() || touched.keys.back() != key)
            touched.keys.push_back(std::move(key));
    }
    if (is_registered) note_registration({}, touched);
    const bool was_listed = !agent::catalog::instances_of(before.get()).empty();
    const bool is_listed = !agent::catalog::instances_of(change.after.get()).empty();
    // catalog/services has the servers' service if the catalog does not.
    const bool is_servers_news =
        (!before || !change.after) && agent::catalog::is_same_name(name, agent::servers_service);
    if (count_tags(service, std::move(tags)) || was_listed != is_listed || is_servers_news)
        touched.keys.emplace_back(services_key);
    if (addresses_)
        addresses_->apply(
            agent::catalog::Change<agent::catalog::ServiceView>{before, change.after});
    touched.keys.push_back(service_key(name));
    if (!change.after) services_.erase(name);
}

void CatalogView::apply(const agent::catalog::Change<agent::catalog::NodeView>& change,
                        Touched& touched) {
    if (addresses_) addresses_->apply(change);
    const auto& [before, after] = change;
    const auto& name = (after ? after : before)->record.name;
    touched.keys.push_back(node_key(name));
    if (after)
        nodes_.insert_or_assign(name, after);
    else
        nodes_.erase(name);
    const auto& server = after ? after->record.raft_id : std::string();
    if (server.empty()) return;
    if (server_nodes_.size() >= server_nodes_max) server_nodes_.clear();
    server_nodes_.insert_or_assign(server, name);
}

void CatalogView::note_registration(const std::string& site, Touched& touched) {
    for (const auto name :
         {std::string_view(site), agent::sites::any_site, agent::sites::all_sites})
        registrations_[std::string(name)] = {version_, applied_at_};
    touched.keys.emplace_back(registrations_key);
}

CatalogView::Registration CatalogView::last_registration(std::string_view site) const {
    const auto found = registrations_.find(site);
    return found == registrations_.end() ? Registration() : found->second;
}

// Call this after the changes of this site.
void CatalogView::apply_sites(const agent::catalog::Publication& publication, Touched& touched) {
    auto& keys = touched.keys;
    if (sites_ != publication.sites) {
        touched.all_services = states_of(sites_.get()) != states_of(publication.sites.get());
        keys.emplace_back(sites_key);
        sites_ = publication.sites;
    }
    bool are_names_new = touched.all_services || std::ranges::count(keys, services_key) > 0;
    bool is_remote_new = false;
    std::set<std::string> changed_sites;
    for (const auto& change : publication.services) {
        const auto& name = change.either().name;
        if (change.after && change.after->abroad) {
            const auto before = std::exchange(remote_[name], change.after);
            auto& remote_counts = remote_counts_[name];
            remote_counts.changed_at = version_;
            are_names_new =
                count_remote(remote_counts, before.get(), *change.after, changed_sites) ||
                are_names_new;
        } else if (remote_.erase(name) > 0) {
            for (const auto& [site, counts] : remote_counts_.at(name).by_site)
                changed_sites.insert(site);
            remote_counts_.erase(name);
            are_names_new = true;
        } else {
            continue;
        }
        is_remote_new = true;
        keys.push_back(service_key(name));
    }
    for (const auto& site : changed_sites) note_registration(site, touched);
    if (are_names_new) keys.emplace_back(whole_services_key);
    if (are_names_new) keys.emplace_back(registrations_key);
    if (is_remote_new) keys.emplace_back(remote_key);
    if (is_remote_new || touched.all_services || std::ranges::count(keys, all_key) > 0)
        keys.emplace_back(whole_key);
}

Touched CatalogView::apply(const agent::catalog::Publication& publication, TimePoint now) {
    Touched touched;
    const auto index = std::max<std::uint64_t>(1, static_cast<std::uint64_t>(publication.index));
    touched.restored = index < index_;
    index_ = index;
    ++version_;
    applied_at_ = now;
    const bool is_news = synced_ != publication.synced || connected_ != publication.connected;
    const bool is_first = connected_at_ == TimePoint{};
    if (is_first || (connected_ && synced_)) lost_at_ = now;
    synced_ = publication.synced;
    if (connected_ || publication.connected || is_first) connected_at_ = now - publication.age;
    connected_ = publication.connected;
    if (is_news) connection_changed_.notify();
    directory_ = publication.directory;
    remote_directory_ = publication.remote_directory;
    for (const auto& change : publication.nodes) apply(change, touched);
    if (!touched.keys.empty()) touched.keys.emplace_back(nodes_key);
    for (const auto& [before, after] : publication.services) {
        const agent::catalog::Change<agent::catalog::ServiceView> here{
            narrow(before, agent::catalog::Scope::home),
            narrow(after, agent::catalog::Scope::home)};
        if (here.before != here.after) apply(here, touched);
    }
    if (!touched.keys.empty()) touched.keys.emplace_back(all_key);
    apply_sites(publication, touched);
    const bool has_new_splits = std::exchange(splits_, publication.splits) != publication.splits;
    if (is_news || has_new_splits || !touched.keys.empty()) touched.keys.emplace_back(overview_key);
    std::sort(touched.keys.begin(), touched.keys.end());
    touched.keys.erase(std::unique(touched.keys.begin(), touched.keys.end()), touched.keys.end());
    for (auto& [key, version] : changed_at_)
        if (std::ranges::binary_search(touched.keys, key, std::less<>())) version = version_;
    return touched;
}

std::uint64_t CatalogView::changed_at(std::string_view key) const { return changed_at_.at(key); }

CatalogView::ServiceState CatalogView::find_state(std::string_view service) const {
    ServiceState state;
    const auto [first, last] = services_.equal_range(agent::catalog::AnyCase{service});
    for (auto at = first; at != last; ++at) {
        const auto& [name, one] = *at;
        state.spellings.append(" ").append(std::to_string(name.size())).append(" ").append(name);
        state.changed_at = std::max(state.changed_at, one.changed_at);
        state.index = std::max(state.index, static_cast<std::uint64_t>(one.view->index));
    }
    return state;
}

std::vector<std::shared_ptr<const agent::catalog::ServiceView>> CatalogView::views() const {
    std::vector<std::shared_ptr<const agent::catalog::ServiceView>> all;
    all.reserve(services_.size());
    for (const auto& [name, service] : services_) all.push_back(service.view);
    return all;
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
    return !(connected_ && synced_) && now - lost_at_ < connects_within;
}

coord::Task<void> CatalogView::await_connection() {
    while (is_connecting(std::chrono::steady_clock::now()))
        co_await connection_changed_.wait(lost_at_ + connects_within);
}

std::shared_ptr<const agent::catalog::ServiceView>
CatalogView::find_service(std::string_view name) const {
    const auto [first, last] = services_.equal_range(agent::catalog::AnyCase{name});
    std::vector<std::shared_ptr<const agent::catalog::ServiceView>> spellings;
    for (auto at = first; at != last; ++at) spellings.push_back(at->second.view);
    return agent::catalog::unite(spellings);
}

std::shared_ptr<const agent::catalog::ServiceView>
CatalogView::find_whole(std::string_view name) const {
    return agent::catalog::unite(whole_views(name));
}

std::vector<std::shared_ptr<const agent::catalog::ServiceView>>
CatalogView::whole_views(std::string_view service) const {
    auto spellings = agent::catalog::spellings(remote_, service);
    const auto [first, last] = services_.equal_range(agent::catalog::AnyCase{service});
    for (auto at = first; at != last; ++at)
        if (!remote_.contains(at->first)) spellings.push_back(at->second.view);
    return spellings;
}

std::vector<std::shared_ptr<const agent::catalog::ServiceView>> CatalogView::whole_views() const {
    std::vector<std::shared_ptr<const agent::catalog::ServiceView>> all;
    std::vector<std::shared_ptr<const agent::catalog::ServiceView>> remote;
    for (const auto& [name, view] : remote_) remote.push_back(view);
    std::ranges::set_union(remote,
                           views(),
                           std::back_inserter(all),
                           agent::catalog::AnyCaseOrder(),
                           &agent::catalog::ServiceView::name,
                           &agent::catalog::ServiceView::name);
    return all;
}

CatalogView::ServiceState CatalogView::find_whole_state(std::string_view service) const {
    auto state = find_state(service);
    const auto [first, last] = remote_.equal_range(agent::catalog::AnyCase{service});
    for (auto at = first; at != last; ++at) {
        const auto& [name, view] = *at;
        state.spellings.append(" +").append(std::to_string(name.size())).append(" ").append(name);
        state.changed_at = std::max(state.changed_at, remote_counts_.at(name).changed_at);
        state.index = std::max(state.index, static_cast<std::uint64_t>(view->index));
    }
    return state;
}

std::shared_ptr<const agent::catalog::NodeView>
CatalogView::find_node(std::string_view name) const {
    auto found = nodes_.find(name);
    if (found == nodes_.end()) found = nodes_.find(agent::catalog::AnyCase{name});
    return found == nodes_.end() ? nullptr : found->second;
}

}  // namespace http
