#include "agent/discovery/sources/external_source.hpp"

#include "agent/base/model/problem.hpp"
#include "agent/base/model/service.hpp"
#include "agent/discovery/catalog/catalog.hpp"
#include "agent/discovery/catalog/saved_catalog.hpp"
#include "agent/discovery/catalog/views.hpp"
#include "agent/discovery/registry/local_services.hpp"
#include "agent/discovery/registry/registrar.hpp"
#include "agent/discovery/sources/api_calls.hpp"
#include "agent/discovery/sources/labels.hpp"
#include "coord/base/async.hpp"
#include "coord/client/client.hpp"
#include "coord/recipe/election.hpp"
#include "coord/recipe/lock.hpp"

#include <boost/asio/post.hpp>

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <functional>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace agent::sources {
namespace {

constexpr std::size_t source_writers_max = 64;
constexpr std::chrono::seconds failed_writer_stays{2};
constexpr std::chrono::seconds catalog_shows_within{5};

}  // namespace

ExternalSource::ExternalSource(coord::Client& client,
                               registry::Registrar& registrar,
                               const catalog::Catalog& catalog,
                               SourceOptions given)
    : client_(client),
      registrar_(registrar),
      catalog_(catalog),
      source_(std::move(given.source)),
      advice_(std::move(given.advice)),
      resignation_(client.io()),
      guard_(catalog.options().guard),
      probes_(client.io(), catalog.options().prober, guard_, [this] { write_released(); }) {
    node_.name = std::move(given.node);
    node_.datacenter = registrar.node().datacenter;
    node_.meta[source_scope_key] = std::move(given.scope);
}

void ExternalSource::start(std::function<void()> elected) {
    verifying_.start_asleep();
    coord::ElectionCallbacks callbacks;
    callbacks.elected = [this, elected = std::move(elected)](auto) {
        is_elected_ = true;
        is_current_ = false;
        resign_soon();
        elected();
    };
    callbacks.deposed = [this] {
        is_elected_ = false;
        begin_if_allowed();
    };
    election_.emplace(
        client_,
        coord::LockRequest{.path = source_lock(node_.name), .data = registrar_.node().name},
        std::move(callbacks));
}

void ExternalSource::stop() {
    probes_.stop();
    verifying_.stop();
    election_.reset();
    is_elected_ = false;
    begin_if_allowed();
}

void ExternalSource::set_current(std::string address) {
    node_.address = std::move(address);
    is_current_ = true;
    has_failed_ = false;
    begin_if_allowed();
}

void ExternalSource::set_outdated(bool has_failed) {
    is_current_ = false;
    begin_if_allowed();
    if (has_failed && !std::exchange(has_failed_, true)) resign_soon();
}

void ExternalSource::resign_soon() {
    resignation_.expires_after(failed_writer_stays);
    resignation_.async_wait([this](const auto& cancelled) {
        if (!cancelled && election_ && has_failed_) election_->resign();
    });
}

bool ExternalSource::may_write() const { return is_elected_ && is_current_ && catalog_.synced(); }

void ExternalSource::begin_if_allowed() {
    if (!is_elected_) {  // The next writer decides anew.
        guard_.release_if([](const auto&) { return true; });
        guard_.take_changed();
        held_.clear();
        removed_.clear();
    }
    if (std::exchange(is_writing_, may_write()) == may_write()) return;
    waiting_.clear();
    unseen_.clear();
    refusals_.clear();
    if (!is_writing_) return;
    hold_missing();
    waiting_[node_path(node_.name)] = node_.name;
    for (const auto& [name, node] : further_) waiting_[node_path(name)] = name;
    for (const auto& [path, instance] : wanted_) waiting_[path] = instance.node;
    catalog::SavedCatalog known;
    catalog_.save(known);
    for (const auto& node : known.nodes) note(node->record);
    for (const auto& service : known.services)
        for (const auto& instance : service->instances) note(instance);
    write_soon();
}

// Compares the tree with the source's list. With other settings, the list is shorter on purpose.
void ExternalSource::hold_missing() {
    const auto own = catalog_.find_node(node_.name);
    if (own && own->record.meta != node_.meta) return;
    catalog::SavedCatalog known;
    catalog_.save(known);
    std::map<std::string, catalog::InstanceView> missing;
    std::size_t all = 0;
    for (const auto& service : known.services) {
        for (const auto& instance : service->instances) {
            const auto& record = instance.record;
            if (!is_own(instance) || find_label(record.meta(), external_source_key) != source_)
                continue;
            auto path = instance_path(record.service(), record.id(), record.node());
            const bool is_unready = unready_.contains(path) && !wanted_.contains(path);
            if (is_unready || held_.contains(path) || removed_.contains(path)) continue;
            ++all;
            if (!wanted_.contains(path)) missing.emplace(std::move(path), instance);
        }
    }
    if (!catalog_.options().guard.doubts(missing.size(), all)) return;
    std::set<std::pair<std::string, std::uint16_t>> taken;
    for (const auto& [path, instance] : wanted_)
        taken.emplace(place_of(instance).host, instance.service.port);
    for (auto& [path, instance] : missing) {
        const auto port = instance.record.port();
        if (!instance.is_healthy() || port == 0 ||
            taken.contains({std::string(instance.address()), port}))
            continue;
        const auto& held =
            held_.emplace(path, catalog::as_missing(std::move(instance))).first->second;
        guard_.hold(std::string(held.record.service()), held, std::chrono::steady_clock::now());
    }
    probes_.wake();
}

void ExternalSource::write_released() {
    guard_.take_changed();
    std::erase_if(held_, [this](const auto& one) {
        const auto& record = one.second.record;
        if (guard_.has(record.service(), record.znode())) return false;
        if (is_writing_) waiting_[one.first] = record.node();
        removed_.insert(one.first);
        return true;
    });
    write_soon();
}

net::HostPort ExternalSource::place_of(const InstanceRecord& instance) const {
    const auto node = further_.find(instance.node);
    const bool is_at_node = instance.service.address.empty() && node != further_.end();
    return {is_at_node ? node->second.address : instance.service.address, instance.service.port};
}

void ExternalSource::take(const InstanceChanges& changes, bool is_from_list) {
    const auto listed = wanted_.size();
    std::vector<std::string> gone;
    for (auto [path, instance] : changes) {
        if (!instance) {
            const auto was = wanted_.extract(path);
            if (was) gone.push_back(path);
            if (is_writing_ && was) waiting_[path] = was.mapped().node;
            continue;
        }
        if (instance->node.empty()) instance->node = node_.name;
        if (instance->drain) instance->drain->by = source_;
        instance->service.meta[external_source_key] = source_;
        if (is_writing_) waiting_[path] = instance->node;
        if (!held_.empty())
            guard_.release_replaced(instance->service.name,
                                    instance_name(instance->service.id, instance->node),
                                    place_of(*instance));
        wanted_[path] = std::move(*instance);
    }
    const bool is_doubted = is_from_list && catalog_.options().guard.doubts(gone.size(), listed);
    if (is_writing_ && is_doubted) hold_missing();
    if (is_writing_ && !is_doubted) removed_.insert(gone.begin(), gone.end());
    write_soon();
}

void ExternalSource::take_unready(const UnreadyChanges& changes) {
    for (const auto& [path, is_unready] : changes) {
        if (!is_unready) {
            unready_.erase(path);
            continue;
        }
        unready_.insert(path);
        if (const auto held = held_.find(path); held != held_.end()) {
            const auto& record = held->second.record;
            guard_.release_replaced(std::string(record.service()), record.znode(), {});
        }
    }
}

void ExternalSource::take_nodes(const NodeChanges& changes) {
    for (auto [name, node] : changes) {
        if (is_writing_) waiting_[node_path(name)] = name;
        further_.erase(name);
        if (!node) continue;
        node->datacenter = node_.datacenter;
        node->meta.erase(source_scope_key);
        node->meta[source_node_key] = node_.name;
        further_[name] = std::move(*node);
    }
    write_soon();
}

void ExternalSource::publish(const catalog::Publication& publication) {
    begin_if_allowed();
    if (!is_writing_) return;
    for (const auto& [before, after] : publication.nodes) note((before ? before : after)->record);
    for (const auto& service : publication.services)
        for (const auto& change : catalog::changed_instances(service)) note(change.either());
    write_soon();
}

bool ExternalSource::is_own(const NodeRecord& node) const {
    if (!node.external) return false;
    return node.name == node_.name ? node.meta.contains(source_scope_key)
                                   : find_label(node.meta, source_node_key) == node_.name;
}

void ExternalSource::note(const NodeRecord& node) {
    if (node.name == node_.name || further_.contains(node.name) || is_own(node))
        waiting_[node_path(node.name)] = node.name;
}

bool ExternalSource::is_own(const catalog::InstanceView& instance) const {
    // An earlier writer may have removed a further node, and stopped before its instances.
    return instance.record.external() &&
           (instance.record.node() == node_.name ||
            (instance.node ? is_own(instance.node->record) : node_.name == bridge_node));
}

void ExternalSource::note(const catalog::InstanceView& instance) {
    const auto& record = instance.record;
    if (!is_own(instance)) {
        if (!held_.empty() && !instance.is_held())
            guard_.release_replaced(std::string(record.service()),
                                    {},
                                    {std::string(instance.address()), record.port()});
        return;
    }
    auto path = instance_path(record.service(), record.id(), record.node());
    if (wanted_.contains(path) || find_label(record.meta(), external_source_key) == source_)
        waiting_[std::move(path)] = record.node();
}

// Not at once: a subscriber of the catalog must not write.
void ExternalSource::write_soon() {
    for (; writers_ < std::min(waiting_.size() + in_flight_.size(), source_writers_max); ++writers_)
        boost::asio::post(client_.io(),
                          [this] { coord::spawn(client_.io(), "source", write_waiting()); });
}

coord::Task<void> ExternalSource::write_waiting() {
    const auto is_free = [this](const auto& one) { return !in_flight_.contains(one.first); };
    for (auto next = std::ranges::find_if(waiting_, is_free); next != waiting_.end();
         next = std::ranges::find_if(waiting_, is_free)) {
        const auto path = next->first;
        const auto node = std::move(waiting_.extract(next).mapped());
        in_flight_.insert(path);
        const auto refused = co_await write(path, node);
        refusals_.erase(path);
        if (refused && is_writing_) {
            refusals_[path] = refused->message;
            co_await pause_for(client_.io(), std::chrono::seconds(1));
            if (is_writing_) waiting_[path] = node;
        } else if (is_writing_ && is_unseen(path, node)) {
            unseen_[path] = node;
            verifying_.wake_after(catalog_shows_within);
        }
        in_flight_.erase(path);
    }
    --writers_;
}

// Whether the znode should exist, and the catalog lacks it.
bool ExternalSource::is_unseen(const std::string& path, const std::string& node) const {
    if (path == node_path(node))
        return (node == node_.name || further_.contains(node)) && !catalog_.find_node(node);
    const auto wanted = wanted_.find(path);
    if (wanted == wanted_.end()) return false;
    const auto& service = wanted->second.service;
    const auto known = catalog_.find_service(service.name);
    return catalog::instances_of(known.get()).with_id(node, service.id).empty();
}

// If somebody removes a new znode before the catalog has read it, no publication tells of that.
void ExternalSource::write_unseen() {
    for (const auto& [path, node] : std::exchange(unseen_, {}))
        if (is_unseen(path, node)) waiting_[path] = node;
    write_soon();
}

coord::Task<registry::Verdict> ExternalSource::write(std::string path, std::string node) {
    if (const auto known = catalog_.find_node(node); known && !is_own(known->record)) {
        if (node != node_.name && !further_.contains(node)) co_return registry::Verdict();
        co_return registry::Rejection{registry::Rejection::Kind::invalid,
                                      "another node has the name " + node + advice_};
    }
    if (path == node_path(node)) co_return co_await write_node(std::move(node));
    std::optional<InstanceRecord> instance;
    if (const auto found = wanted_.find(path); found != wanted_.end()) instance = found->second;
    if (const auto held = held_.find(path); !instance && held != held_.end()) {
        instance = held->second.record.unpack();
        instance->group.reset();
        // Its node may have left the list, too.
        if (instance->service.address.empty()) instance->service.address = held->second.address();
    }
    auto refused = co_await registrar_.set_external(path, std::move(instance));
    if (!refused) removed_.erase(path);
    co_return refused;
}

coord::Task<registry::Verdict> ExternalSource::write_node(std::string name) {
    const std::optional<InstanceRecord> none;
    const bool is_further = name != node_.name;
    if (is_further && !further_.contains(name))
        co_return co_await registrar_.set_external(node_path(name), none);
    const auto wanted = is_further ? further_.at(name) : node_;
    // Agents may know the other system by different addresses, so the first one stays.
    if (const auto known = catalog_.find_node(name);
        known && known->record.name == name && known->record.meta == wanted.meta &&
        known->record.tagged_addresses == wanted.tagged_addresses &&
        (!is_further || known->record.address == wanted.address))
        co_return registry::Verdict();
    const std::vector<Check> no_checks;
    co_return co_await registrar_.register_external(wanted, none, no_checks);
}

Problems ExternalSource::problems() const {
    const auto known = catalog_.find_node(node_.name);
    const auto scope = known ? find_label(known->record.meta, source_scope_key) : "";
    if (!is_elected_ && !scope.empty() && scope != node_.meta.at(source_scope_key))
        return {{.name = "import_refused",
                 .text = "another agent follows " + node_.name + " with " + scope +
                         ": use the same settings, or another " + source_ + ".name",
                 .about = node_.name}};
    Problems all;
    if (guard_.is_holding())
        all.push_back(
            {.name = "source_shrunk",
             .text = node_.name +
                     " suddenly lists far fewer instances. The missing ones, such as those of " +
                     guard_.first_service() + ", stay in the answers while they accept connections",
             .about = node_.name});
    if (!refusals_.empty())
        all.push_back({.name = "import_refused",
                       .text = "not all instances of " + node_.name +
                               " are written: " + refusals_.begin()->second,
                       .about = node_.name});
    return all;
}

}  // namespace agent::sources
