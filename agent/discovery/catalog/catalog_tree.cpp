#include "agent/discovery/catalog/catalog_tree.hpp"

#include "agent/base/model/unit_transition.hpp"
#include "agent/base/net/endpoint.hpp"
#include "agent/discovery/catalog/any_case.hpp"
#include "agent/discovery/catalog/vacancies.hpp"
#include "coord/base/log.hpp"
#include "coord/proto/path.hpp"
#include "coord/proto/zxid_jump.hpp"

#include <algorithm>
#include <cassert>
#include <iterator>
#include <tuple>
#include <utility>

namespace agent::catalog {
namespace {

constexpr std::string_view not_ours = "its name is not escaped correctly";

bool is_server(const NodeView* node) {
    return node != nullptr && !node->record.raft_address.empty();
}

// Returns the core's server on this node as an instance.
PackedRecord
server_record(const NodeRecord& node, std::string_view znode, const std::string& own_api) {
    const auto address = net::parse_host_port(node.raft_address);
    InstanceRecord server;
    server.service.id = server.service.name = servers_service;
    server.service.port = address ? address->port : std::uint16_t{0};
    if (!own_api.empty() && node.tagged_addresses.contains(std::string(api_address_tag))) {
        const bool is_v6 = own_api.find(':') != std::string::npos;
        server.service.tagged_addresses[is_v6 ? "lan_ipv6" : "lan_ipv4"].address = own_api;
    }
    server.node = node.name;
    server.node_address = node.address;
    server.datacenter = node.datacenter;
    return {server, znode};
}

// The saved records of the servers may be from other settings.
std::shared_ptr<const ServiceView> with_own_api(std::shared_ptr<const ServiceView> view,
                                                const std::string& own_api) {
    if (view->name != servers_service) return view;
    auto instances = view->instances.to_vector();
    for (auto& one : instances) {
        if (is_server(one.node.get()) && one.record.znode().starts_with('@'))
            one.record = server_record(one.node->record, one.record.znode(), own_api);
    }
    return std::make_shared<const ServiceView>(
        ServiceView{view->name, view->index, std::move(instances)});
}

bool has_agent(const NodeView* node) { return node != nullptr && !node->record.external; }

// As a znode with the usual name tells them.
std::pair<std::string_view, std::string_view> node_and_id(std::string_view znode) {
    const auto at = znode.rfind('@');
    return {znode.substr(at + 1), znode.substr(0, at)};
}

bool has_unit_that(bool (*is_so)(const CheckDefinition&, const CheckStatus&),
                   const InstanceView& instance) {
    const auto checks = instance.record.checks();
    return std::any_of(checks.begin(), checks.end(), [&](const Check& check) {
        return is_so(check.definition, check.status);
    });
}

// An instance that has passed starts again with its unit, or if a check awaits its first result.
// It also starts with a new znode, as after a boot, even if this host has not seen the old one go.
// One that has failed stays failed until it passes, however often systemd starts it.
void note_start(InstanceView& now, const InstanceView& before) {
    if (!now.is_starting()) return;
    now.set(Reason::starting, !has_unit_that(has_unit_failed, now));
    if (!now.is_starting() || before.is_starting()) return;
    const bool has_failed = lasting_health(before.record.checks()) == Health::critical &&
                            !has_unit_that(is_unit_in_transition, before);
    if (!has_failed && now.create_index != before.create_index) return;
    const auto checks = now.record.checks();
    const auto starts_anew = [&](const Check& check) {
        return (awaits_start(check.definition) && !has_failed) ||
               (is_polled(check.definition.kind) && check.status == CheckStatus());
    };
    now.set(Reason::starting, std::ranges::any_of(checks, starts_anew));
}

void keep_time(InstanceView& now, const InstanceView& before) {
    now.since_ms = before.since_ms;
    now.changed_at = before.changed_at;
}

Parsed<NodeView> read_node_view(const std::string& name, const coord::CachedZnode& znode) {
    auto read = decode_node(znode.data);
    if (!read.value) return {std::nullopt, std::move(read.error)};
    read.value->name = name;
    return {NodeView{.record = std::move(*read.value),
                     .create_index = to_index(znode.stat.czxid),
                     .modify_index = to_index(znode.stat.mzxid),
                     .modified_ms = znode.stat.mtime},
            {}};
}

Parsed<Split> read_split(const std::string& service, const coord::CachedZnode& znode) {
    if (service != fold_case(service)) return {std::nullopt, "its name is not in lower case"};
    auto read = decode_split(znode.data);
    if (!read.value) return read;
    read.value->version = static_cast<std::int64_t>(znode.stat.mzxid);
    read.value->since_ms = znode.stat.mtime;
    return read;
}

}  // namespace

// The mirror of the splits has room for what several servers add at the same moment.
CatalogTree::CatalogTree(CatalogOptions options)
    : options_(std::move(options)),
      guard_(options_.guard),
      floor_(options_.guard.floor_percent),
      nodes_({.read = read_node_view,
              .malformed = skipped_,
              .entries_max = options_.nodes_max,
              .over_limit = over_limit_}),
      split_mirror_({.read = read_split, .malformed = skipped_, .entries_max = 2 * splits_max}) {}

// ---- watch events

void CatalogTree::put_below_services(const coord::CachedZnode& znode) {
    const auto below = std::string_view(znode.path).substr(services_root.size() + 1);
    const auto slash = below.find('/');
    const auto name = read_component(below.substr(0, slash));
    if (!name) return skipped_.add(znode.path, not_ours);
    unconfirmed_.erase(*name);
    if (!services_.contains(*name) && !has_room(*name, services_.size(), options_.services_max))
        return;
    if (slash != std::string_view::npos) return put_instance(*name, znode);
    touch(*name, to_index(znode.stat.czxid)).is_registered = true;
    if (listed_.put(*name, znode)) touch(*name, to_index(znode.stat.mzxid));
}

void CatalogTree::put_instance(const std::string& service, const coord::CachedZnode& znode) {
    const std::string name(coord::node_name(znode.path));
    auto read = decode_instance(znode.data);
    auto& touched = touch(service, to_index(znode.stat.mzxid));
    touched.is_registered = true;
    if (restored_ && znode.comes_soon) {
        awaited_.emplace(std::pair(service, name), to_index(znode.stat.mzxid));
        return;
    }
    auto& change = touched.changes[name];
    if (!read.value) {
        change.reset();
        if (znode.is_withheld) return;
        return skipped_.add(znode.path, read.error);
    }
    skipped_.forget(znode.path);
    if (node_named_) node_named_(read.value->node);
    read.value->service.name = service;  // The path counts, not the name in the data.
    read.value->group.reset();
    // Release 0.4.0 stored the zeros that mean "not set". Only an SRV record can have the weight 0.
    if (auto& weights = read.value->service.weights; weights.passing == 0 && !read.value->dns)
        weights = {};
    change.emplace(PackedRecord(*read.value, name),
                   to_index(znode.stat.czxid),
                   to_index(znode.stat.mzxid),
                   znode.stat.mtime);
    change->set(Reason::starting, !read.value->external && !change->is_healthy());
}

void CatalogTree::has_read_services(coord::Zxid zxid) {
    was_restored_ = coord::was_restored(std::exchange(read_at_, zxid), zxid) || was_restored_;
}

void CatalogTree::removed_below_services(std::string_view path, coord::Zxid zxid) {
    skipped_.forget(path);
    over_limit_.forget(path);
    const auto below = path.substr(services_root.size() + 1);
    const auto slash = below.find('/');
    const auto name = read_component(below.substr(0, slash));
    const auto service = name ? services_.find(*name) : services_.end();
    if (service == services_.end()) return;
    if (slash == std::string_view::npos) return forget_service(*name, zxid);
    service->second.changes[std::string(below.substr(slash + 1))].reset();
    touch(*name, to_index(zxid));
}

void CatalogTree::forget_service(const std::string& name, coord::Zxid zxid) {
    listed_.forget(name);
    // The core's servers are in this service without a znode below it.
    const auto has_server = [](const auto& node) { return is_server(node.second.get()); };
    if (name == servers_service &&
        std::any_of(nodes_.entries().begin(), nodes_.entries().end(), has_server))
        return;
    const auto service = services_.find(name);
    if (service == services_.end()) return;
    auto& gone = touch(name, to_index(zxid));
    gone.is_registered = false;
    gone.changes.clear();
    if (!gone.view) return;
    for (const auto& instance : gone.view->instances)
        gone.changes.try_emplace(std::string(instance.record.znode()));
}

void CatalogTree::release(const std::string& service) {
    withheld_.erase(service);
    if (changed_services_.contains(service)) services_.at(service).was_withheld = true;
}

void CatalogTree::assume(std::shared_ptr<const ServiceView> view) {
    for (const auto& instance : view->instances) node_named_(std::string(instance.record.node()));
    auto& service = touch(view->name, {});
    if (!service.view) service.assumed = std::move(view);
}

std::vector<InstanceView> CatalogTree::take_gone_of_assumed(Service& service) {
    std::vector<InstanceView> gone;
    const auto assumed = std::exchange(service.assumed, nullptr);
    if (!assumed) return gone;
    for (const auto& instance : assumed->instances) {
        const auto change = service.changes.find(instance.record.znode());
        if (change == service.changes.end() || !change->second) gone.push_back(instance);
    }
    return gone;
}

std::vector<InstanceView> CatalogTree::keep_lost(Service& service, std::vector<InstanceView> gone) {
    if (std::exchange(service.is_dropped, false)) return {};
    if (!was_restored_) {
        std::erase_if(gone, [this](const auto& instance) { return !is_lost(instance); });
        return gone;
    }
    std::erase_if(gone, [this](const InstanceView& instance) {
        return is_outdated_ || instance.record.znode().starts_with('@') ||
               drains_.has_since(instance);
    });
    for (auto& instance : gone) instance = as_missing(std::move(instance));
    return gone;
}

// An agent that has lost its data directory has another id, and knows nothing of the instance.
bool CatalogTree::is_agent_back(const InstanceView& instance) const {
    const auto node = find_node(instance.record.node());
    return connected_ && !instance.record.external() && has_agent(node.get()) &&
           node->create_index > instance.create_index && instance.node &&
           instance.node->record.id == node->record.id;
}

void CatalogTree::drop_service(const std::string& name) {
    withheld_.erase(name);
    guard_.forget(name);
    forget_service(name, {});
    if (const auto found = services_.find(name); found != services_.end())
        found->second.is_dropped = true;
}

void CatalogTree::set_directory(std::shared_ptr<const NameList> directory) {
    directory_ = std::move(directory);
    is_directory_new_ = true;
}

void CatalogTree::on_node_named(std::function<void(const std::string& node)> told) {
    node_named_ = std::move(told);
}

void CatalogTree::removed_node(std::string_view path, coord::Zxid zxid) {
    nodes_.removed(path);
    index_ = std::max(index_, to_index(zxid));
}

void CatalogTree::put_drained(const coord::CachedZnode& znode) {
    const auto node = read_component(coord::node_name(znode.path));
    if (!node) return skipped_.add(znode.path, not_ours);
    if (znode.is_withheld) return drains_.assume(*node, list_drains(*node));
    drains_.put(*node, znode);
    guard_.release_if([&](const InstanceView& instance) {
        return instance.record.node() == *node && drains_.has_since(instance);
    });
    change_drains(*node, to_index(znode.stat.mzxid));
}

// Returns the drains that the published views have on this host.
registry::Drained CatalogTree::list_drains(const std::string& node) const {
    registry::Drained drained;
    const auto services = services_of_node_.find(node);
    if (services == services_of_node_.end()) return drained;
    for (const auto* service : services->second) {
        for (const auto& instance : instances_of(find_service(*service).get()).on_node(node)) {
            drained.set(std::string(instance.record.id()), instance.record.drain());
            if (instance.node) drained.host = instance.node->record.drain;
        }
    }
    return drained;
}

void CatalogTree::removed_drained(std::string_view path, coord::Zxid zxid) {
    skipped_.forget(path);
    const auto node = read_component(coord::node_name(path));
    if (!node) return;
    drains_.forget(*node);
    change_drains(*node, to_index(zxid));
}

void CatalogTree::put_split(const coord::CachedZnode& znode) {
    split_mirror_.put(znode);
    splits_index_ = std::max(splits_index_, to_index(znode.stat.mzxid));
}

void CatalogTree::removed_split(std::string_view path, coord::Zxid zxid) {
    split_mirror_.removed(path);
    splits_index_ = std::max(splits_index_, to_index(zxid));
}

bool CatalogTree::set_silent(HostNames hosts, coord::Zxid zxid) {
    std::vector<std::string> changed;
    std::ranges::set_symmetric_difference(hosts, silent_.names, std::back_inserter(changed));
    for (const auto& host : changed) touch_services_of(host, to_index(zxid));
    silent_.names = std::move(hosts);
    silent_count_.set(silent_.names.size());
    return !changed.empty();
}

// On hosts with an agent, the instances' own znodes have the drains.
void CatalogTree::change_drains(const std::string& node, CatalogIndex at) {
    if (has_agent(find_node(node).get()) || !services_of_node_.contains(node)) return;
    changed_drains_.insert(node);
    touch_services_of(node, at);
}

// Takes the changes of the nodes, and marks the services on them as changed.
std::vector<Change<NodeView>> CatalogTree::take_nodes(coord::Zxid zxid) {
    auto changes = nodes_.take_changes();
    for (const auto& node : changes) {
        const auto& record = node.either().record;
        changed_nodes_.insert(record.name);
        const auto at = node.after ? node.after->modify_index : std::max(index_, to_index(zxid));
        touch_services_of(record.name, at);
        list_server(node, at);
        // An operator has drained the host, so the guard must not keep its instances.
        if (node.after && record.drain) guard_.release(record.name);
    }
    return changes;
}

// Takes the changes of the splits, and marks their services as changed. Returns whether there are any.
bool CatalogTree::take_splits() {
    if (split_mirror_.is_published()) return false;
    split_mirror_.take_changes();
    const auto before =
        std::exchange(splits_, std::make_shared<const Splits>(split_mirror_.entries()));
    std::vector<Splits::value_type> changed;
    const Splits none;
    const auto at = std::exchange(splits_index_, {});
    std::ranges::set_symmetric_difference(
        before ? *before : none, *splits_, std::back_inserter(changed));
    for (const auto& [name, split] : changed)
        for (const auto& spelling : spellings_in_byte_order(services_, name))
            touch(spelling, at).has_new_split = true;
    return !changed.empty();
}

void CatalogTree::list_server(const Change<NodeView>& node, CatalogIndex at) {
    if (!is_server(node.before.get()) && !is_server(node.after.get())) return;
    auto& service = touch(std::string(servers_service), at);
    service.is_registered = true;
    const auto name = "@" + node.either().record.name;  // Names of znodes start with an id.
    auto& change = service.changes[name];
    if (!is_server(node.after.get())) return change.reset();
    change.emplace(server_record(node.after->record, name, options_.own_api),
                   node.after->create_index,
                   node.after->modify_index,
                   node.after->modified_ms);
}

CatalogTree::Service& CatalogTree::touch(const std::string& service, CatalogIndex at) {
    auto& found = services_[service];
    found.index = std::max(found.index, at);
    index_ = std::max(index_, at);
    changed_services_.try_emplace(service, found.view);
    return found;
}

void CatalogTree::touch_services_of(std::string_view node, CatalogIndex at) {
    index_ = std::max(index_, at);
    const auto found = services_of_node_.find(node);
    if (found == services_of_node_.end()) return;
    for (const auto* service : found->second) touch(*service, at).changed_nodes.emplace(node);
}

bool CatalogTree::has_room(const std::string& service, std::size_t size, std::size_t max) {
    if (size < max) return true;
    over_limit_.add(service_path(service), "there are too many services or instances");
    return false;
}

// ---- a saved catalog

std::shared_ptr<const Publication> CatalogTree::restore(const SavedCatalog& saved) {
    assert(!synced_ && services_.empty() && nodes_.entries().empty());
    auto publication = std::make_shared<Publication>();
    for (const auto& node : saved.nodes) {
        nodes_.restore(node->record.name, node);
        publication->nodes.push_back({nullptr, node});
    }
    for (const auto& as_saved : saved.services) {
        const auto view = with_own_api(as_saved, options_.own_api);
        const auto service = services_.emplace_hint(services_.end(), view->name, Service{});
        service->second.view = view;
        service->second.is_registered = true;
        service->second.index = view->index;
        for (const auto& instance : view->instances) {
            count_in(service->first, instance);
            note_name(service->second, instance);
        }
        listed_.restore(*view);
        publication->services.push_back({nullptr, view});
        unconfirmed_.insert(view->name);
    }
    service_count_.set(services_.size());
    node_count_.set(nodes_.entries().size());
    index_ = publication->index = saved.index;
    read_at_ = coord::Zxid{static_cast<std::int64_t>(saved.index)};
    published_index_.set(index_);
    synced_ = restored_ = publication->synced = true;
    publication->directory = directory_;
    publication->age = saved.likely_age;
    is_outdated_ = saved.age_min > options_.guard.hold_max;
    return publication;
}

std::optional<InstanceView> CatalogTree::find_instance(std::string_view node,
                                                       std::string_view id) const {
    const auto names = services_of_node_.find(node);
    if (names == services_of_node_.end()) return std::nullopt;
    for (const auto* name : names->second) {
        const auto service = find_service(*name);
        const auto found = instances_of(service.get()).with_id(node, id);
        if (!found.empty()) return found.front();
    }
    return std::nullopt;
}

std::vector<InstanceView> CatalogTree::sample_instances_on(std::string_view node,
                                                           std::size_t services_max) const {
    std::vector<InstanceView> sample;
    const auto found = services_of_node_.find(node);
    if (found == services_of_node_.end()) return sample;
    const auto& names = found->second;
    for (auto name = names.begin(); name != names.end() && sample.size() < services_max;
         name = std::upper_bound(name, names.end(), *name, std::less<>())) {
        const auto service = find_service(**name);
        const auto there = instances_of(service.get()).on_node(node);
        if (!there.empty()) sample.push_back(there.front());
    }
    return sample;
}

void CatalogTree::save(SavedCatalog& to) const {
    std::vector<std::shared_ptr<const ServiceView>> services;
    for (const auto& [name, service] : services_)
        if (service.view) services.push_back(service.view);
    std::vector<std::shared_ptr<const NodeView>> nodes;
    for (const auto& [name, node] : nodes_.entries()) nodes.push_back(node);
    auto all = collect(std::move(services), nodes);
    to.services = std::move(all.services);
    to.nodes = std::move(all.nodes);
    to.index = CatalogIndex{static_cast<std::uint64_t>(published_index_.value())};
    to.directory = directory_;
}

// Its znode has changed, but cannot be read yet. It may have lost its role, or have been drained.
InstanceView CatalogTree::as_outdated(const InstanceView& saved) {
    auto instance = as_missing(saved);
    instance.set_hold(Hold::none);
    drains_.apply(instance, false);
    instance.is_drain_assumed = false;  // The drain lasts until the znode is read.
    return instance;
}

// The first full read has reported everything that exists: the rest is gone.
void CatalogTree::forget_unconfirmed(coord::Zxid zxid) {
    for (const auto& name : std::exchange(unconfirmed_, {})) forget_service(name, zxid);
    for (auto& [name, service] : services_) {
        if (!service.view) continue;
        for (const auto& instance : service.view->instances) {
            std::string znode(instance.record.znode());
            const auto awaited = awaited_.find({name, znode});
            if (awaited == awaited_.end())
                service.changes.try_emplace(std::move(znode));
            else if (awaited->second != instance.modify_index)
                service.changes.try_emplace(std::move(znode), as_outdated(instance));
        }
    }
    awaited_.clear();
    // `index_` may already be newer than `zxid`, from changes made during the read.
    const auto saved = static_cast<std::int64_t>(published_index_.value());
    if (saved <= static_cast<std::int64_t>(zxid)) return;
    coord::logger("agent.catalog")
        .warn(
            "saved catalog replaced saved_index={} index={} why=\"this is another core, or it was "
            "restored from a backup\"",
            saved,
            static_cast<std::int64_t>(zxid));
    index_ = to_index(zxid);
    for (auto& [name, service] : services_) service.index = index_;
}

// ---- publications

void CatalogTree::settled(coord::Zxid zxid,
                          coord::Zxid changed_at,
                          bool exact,
                          Guard::TimePoint now) {
    const bool first = !std::exchange(synced_, true) || restored_;
    auto nodes = take_nodes(zxid);
    const bool has_new_splits = take_splits();
    if (std::exchange(restored_, false)) forget_unconfirmed(zxid);
    for (const auto& service : guard_.take_changed()) touch(service, {});
    for (const auto& service : floor_.tests().take_changed())
        if (services_.contains(service)) touch(service, {});
    while (next_change().value_or(Guard::TimePoint::max()) <= now) {
        const auto view =
            find_service(vacancies_end_.extract(vacancies_end_.begin()).value().second);
        if (view && !view->vacancies.empty()) touch(view->name, {});
    }
    const bool changed = std::exchange(is_directory_new_, false) || !changed_services_.empty() ||
                         !changed_nodes_.empty() || has_new_splits;
    changed_at_ = to_index(changed_at);
    exact_ = exact;
    // A pending change may turn out to change nothing. Then the state has become exact: publish
    // that.
    was_restored_ = was_restored_ && changed;
    if (!first && !changed && !exact_) return;
    if (first || changed) index_ = std::max(index_, to_index(zxid));
    published_index_.set(index_);
    auto publication = std::make_shared<Publication>();
    take_changes(*publication, now);
    publication->nodes = std::move(nodes);
    exact_ = exact && !guard_.is_holding() && !floor_.tests().is_holding();
    is_outdated_ = was_restored_ = false;
    is_catching_up_ = is_catching_up_ && !(exact && connected_);
    publish(std::move(publication));
}

void CatalogTree::take_changes(Publication& publication, Guard::TimePoint now) {
    for (auto& [name, before] : std::exchange(changed_services_, {})) {
        if (withheld_.contains(name)) {
            changed_services_.emplace(name, std::move(before));
            continue;
        }
        const auto service = services_.find(name);
        auto after = rebuild(service->first, service->second, now);
        if (!service->second.is_registered && after->instances.empty()) {
            services_.erase(service);
            after = nullptr;
        }
        if (before || after) publication.services.push_back({std::move(before), std::move(after)});
    }
    changed_nodes_.clear();
    changed_drains_.clear();
    service_count_.set(services_.size());
    node_count_.set(nodes_.entries().size());
}

void CatalogTree::publish(std::shared_ptr<Publication> publication) {
    publication->index = CatalogIndex{static_cast<std::uint64_t>(published_index_.value())};
    publication->synced = synced_;
    publication->connected = connected_ && !restored_;
    publication->exact = exact_;
    publication->changed_at = changed_at_;
    publication->directory = directory_;
    publication->splits = splits_;
    publications_.add();
    for (const auto& subscriber : subscribers_) subscriber(publication);
}

// Takes time for the changed instances, and for those of changed nodes.
std::shared_ptr<const ServiceView>
CatalogTree::rebuild(const std::string& name, Service& service, Guard::TimePoint now) {
    const auto& before = instances_of(service.view.get());
    auto gone = take_gone_of_assumed(service);
    Edit edit;
    for (const auto& instance : before.held()) edit.goes.push_back(&instance);
    if (service.has_listed) remove_listed(name, before, edit, gone);
    renew_changed_nodes(service, edit);
    for (auto& [znode, change] : service.changes) {
        if (change) attach_node(*change);
        const auto* instance = find_registered(service, znode);
        if (instance == nullptr) continue;
        edit.goes.push_back(instance);
        count_out(name, *instance);
        if (!change) {
            gone.push_back(*instance);
            continue;
        }
        // Every write changes the znode's time, but only a new state counts.
        if (change->state() == instance->state()) keep_time(*change, *instance);
        note_start(*change, *instance);
    }
    for (auto& [znode, change] : service.changes) {
        service.unusual.erase(znode);
        const auto instances = static_cast<std::size_t>(instance_count_.value());
        if (!change || !has_room(name, instances, options_.instances_max)) continue;
        count_in(name, *change);
        note_name(service, *change);
        edit.comes.push_back(std::move(*change));
    }
    service.changes.clear();

    date(edit.comes, service, now);
    auto living = before.changed(edit.goes, std::move(edit.comes));
    auto listed = take_listed(name, before, living);
    date(listed, service, now);
    service.was_withheld = false;
    service.has_listed = !listed.empty();
    if (service.has_listed) living = living.changed({}, std::move(listed));
    const auto* const split = find_split(splits_.get(), name);
    const bool has_new_split = std::exchange(service.has_new_split, false);
    if (split != nullptr || has_new_split)
        living = put_into_groups(split, living, has_new_split ? instances_of(nullptr) : before);
    auto held = guard_.apply(name, living, before, keep_lost(service, std::move(gone)), now);
    if (!held.empty()) living = put_into_groups(split, living.changed({}, std::move(held)), living);
    living = floor_.apply(name, std::move(living), before, now);
    living = silent_.mark(std::move(living), before, options_.clock_ms());
    auto vacancies = find_vacancies(service.view.get(), living, now);
    if (!vacancies.empty()) vacancies_end_.emplace(vacancies.front().until, name);
    return service.view = std::make_shared<const ServiceView>(
               ServiceView{name, service.index, std::move(living), {}, std::move(vacancies)});
}

void CatalogTree::note_name(Service& service, const InstanceView& instance) {
    const auto& record = instance.record;
    if (ListedInstances::is_listed(instance))
        service.has_listed = true;
    else if (node_and_id(record.znode()) != std::pair(record.node(), record.id()))
        service.unusual.emplace(record.znode(), record);
}

// Returns null if the service's view has no such znode, or holds it only for the guard.
const InstanceView* CatalogTree::find_registered(const Service& service, std::string_view znode) {
    const auto& instances = instances_of(service.view.get());
    const auto unusual = service.unusual.find(znode);
    const auto [node, id] = unusual == service.unusual.end()
                                ? node_and_id(znode)
                                : std::pair(unusual->second.node(), unusual->second.id());
    for (const auto& instance : instances.with_id(node, id))
        if (instance.record.znode() == znode) return &instance;
    return nullptr;
}

void CatalogTree::renew_changed_nodes(Service& service, Edit& edit) {
    for (const auto& node : std::exchange(service.changed_nodes, {})) {
        for (const auto& instance : instances_of(service.view.get()).on_node(node)) {
            if (ListedInstances::is_listed(instance)) continue;
            if (service.changes.contains(instance.record.znode())) continue;
            edit.goes.push_back(&instance);
            edit.comes.push_back(renewed(instance));
        }
    }
}

// Any registered instance may replace a listed one, so the list is applied anew.
void CatalogTree::remove_listed(const std::string& name,
                                const Instances& before,
                                Edit& edit,
                                std::vector<InstanceView>& gone) {
    for (const auto& instance : before) {
        if (instance.is_held() || !ListedInstances::is_listed(instance)) continue;
        count_out(name, instance);
        edit.goes.push_back(&instance);
        if (was_restored_)
            gone.push_back(instance);  // The guard forgets those that are still there.
    }
}

std::vector<InstanceView> CatalogTree::take_listed(const std::string& name,
                                                   const Instances& before,
                                                   const Instances& registered) {
    if (listed_.is_endangered(name, !registered.empty())) endangered_.push_back(service_path(name));
    std::vector<InstanceView> taken;
    for (auto& instance : listed_.find(name, registered)) {
        const auto instances = static_cast<std::size_t>(instance_count_.value());
        if (!has_room(name, instances, options_.instances_max)) break;
        attach_node(instance);
        for (const auto& same : before.with_id(instance.record.node(), instance.record.id()))
            if (ListedInstances::is_listed(same) && same.state() == instance.state())
                keep_time(instance, same);
        count_in(name, instance);
        taken.push_back(std::move(instance));
    }
    return taken;
}

// Whether an instance disappeared together with its host. An agent that leaves removes its
// instances first. The core's servers (@) are never lost. If an instance was drained while this
// agent was down, only the saved catalog shows it in service.
bool CatalogTree::is_lost(const InstanceView& instance) {
    const auto& record = instance.record;
    return !is_outdated_ && instance.node && !record.external() &&
           !record.znode().starts_with('@') && !nodes_.find(record.node()) && !drains_.has(record);
}

// Returns the instance with the current state of its node.
InstanceView CatalogTree::renewed(InstanceView instance) {
    const bool is_node_changed = changed_nodes_.contains(instance.record.node());
    const auto state = instance.state();
    if (instance.is_silent() && instance.is_healthy()) instance.since_ms = options_.clock_ms();
    attach_node(instance);
    if (is_node_changed && state != instance.state() && instance.node) {
        instance.since_ms = instance.node->modified_ms;
        instance.changed_at = {};
    }
    return instance;
}

// A change that a watch has just reported happened now, whatever the clock of its server says.
void CatalogTree::date(std::vector<InstanceView>& instances,
                       const Service& service,
                       Guard::TimePoint now) const {
    const Now at{std::chrono::ceil<std::chrono::milliseconds>(now), options_.clock_ms()};
    const bool is_current = !is_catching_up_ && !service.was_withheld;
    for (auto& instance : instances) {
        if (instance.changed_at != CoarseTime()) continue;
        const auto node = instance.record.node();
        const bool is_news =
            is_current && (instance.modify_index > to_index(read_at_) ||
                           changed_nodes_.contains(node) || changed_drains_.contains(node));
        instance.changed_at =
            std::chrono::ceil<CoarseTicks>(is_news ? at.steady : at.estimate(instance.since_ms));
    }
}

void CatalogTree::attach_node(InstanceView& instance) {
    auto node = find_node(instance.record.node());
    if (instance.record.external() && !has_agent(node.get()))
        drains_.apply(instance, changed_drains_.contains(instance.record.node()));
    else
        drains_.assume_without_node(instance, node != nullptr);
    instance.attach(std::move(node));
}

void CatalogTree::count_in(const std::string& service, const InstanceView& instance) {
    instance_count_.add(1);
    auto& on_node = services_of_node_[std::string(instance.record.node())];
    on_node.insert(std::ranges::upper_bound(on_node, &service), &service);
}

void CatalogTree::count_out(const std::string& service, const InstanceView& instance) {
    instance_count_.add(-1);
    const auto node = services_of_node_.find(instance.record.node());
    assert(node != services_of_node_.end());
    auto& on_node = node->second;
    const auto same = std::equal_range(on_node.begin(), on_node.end(), &service, std::less<>());
    assert(same.first != same.second);
    on_node.erase(std::prev(same.second));
    if (on_node.empty()) services_of_node_.erase(node);
}

// ---- public functions

std::optional<Guard::TimePoint> CatalogTree::next_change() const {
    return vacancies_end_.empty() ? std::nullopt : std::optional(vacancies_end_.begin()->first);
}

void CatalogTree::set_connected(bool connected) {
    if (std::exchange(connected_, connected) == connected) return;
    is_catching_up_ = is_catching_up_ || !connected;
    // Publishes no changes: those reported so far might not be a consistent step yet.
    publish(std::make_shared<Publication>());
}

std::vector<coord::Metric> CatalogTree::metrics() const {
    auto metrics = metrics_.read();
    append(metrics, guard_.metrics());
    return metrics;
}

std::optional<CatalogIndex> CatalogTree::exact_at() const {
    const bool is_published =
        changed_services_.empty() && nodes_.is_published() && split_mirror_.is_published();
    return synced_ && exact_ && is_published ? std::optional(changed_at_) : std::nullopt;
}

std::shared_ptr<const ServiceView> CatalogTree::find_service(std::string_view name) const {
    const auto found = services_.find(name);
    return found == services_.end() ? nullptr : found->second.view;
}

std::vector<std::shared_ptr<const ServiceView>>
CatalogTree::find_spellings(std::string_view name) const {
    std::vector<std::shared_ptr<const ServiceView>> views;
    for (const auto& spelling : spellings_in_byte_order(services_, name))
        if (auto view = find_service(spelling)) views.push_back(std::move(view));
    return views;
}

std::shared_ptr<const NodeView> CatalogTree::find_node(std::string_view name) const {
    return nodes_.find(name);
}

std::shared_ptr<const NodeView> CatalogTree::find_node_in_any_case(std::string_view name) const {
    if (auto exact = find_node(name)) return exact;
    const auto others = spellings_in_byte_order(nodes_.entries(), name);
    return others.empty() ? nullptr : find_node(others.front());
}

}  // namespace agent::catalog
