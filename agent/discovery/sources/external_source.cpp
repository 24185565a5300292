// Tested by: tests/system/kubernetes_test.py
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
      resignation_(client.io()) {
    node_.name = std::move(given.node);
    node_.datacenter = registrar.node().datacenter;
    node_.meta[source_scope_key] = std::move(given.scope);
}

void ExternalSource::start(std::function<void()> elected) {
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
    if (std::exchange(is_writing_, may_write()) == may_write()) return;
    waiting_.clear();
    refusals_.clear();
    if (!is_writing_) return;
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

void ExternalSource::take(const InstanceChanges& changes) {
    for (auto [path, instance] : changes) {
        if (!instance) {
            const auto gone = wanted_.extract(path);
            if (is_writing_ && gone) waiting_[path] = gone.mapped().node;
            continue;
        }
        if (instance->node.empty()) instance->node = node_.name;
        if (instance->drain) instance->drain->by = source_;
        instance->service.meta[external_source_key] = source_;
        if (is_writing_) waiting_[path] = instance->node;
        wanted_[path] = std::move(*instance);
    }
    write_soon();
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

void ExternalSource::note(const catalog::InstanceView& instance) {
    const auto& record = instance.record;
    if (!record.external()) return;
    // An earlier writer may have removed a further node, and stopped before its instances.
    const bool may_be_own =
        record.node() == node_.name ||
        (instance.node ? is_own(instance.node->record) : node_.name == bridge_node);
    if (!may_be_own) return;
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
        }
        in_flight_.erase(path);
    }
    --writers_;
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
    co_return co_await registrar_.set_external(std::move(path), std::move(instance));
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
    if (refusals_.empty()) return {};
    return {{.name = "import_refused",
             .text = "not all instances of " + node_.name +
                     " are written: " + refusals_.begin()->second,
             .about = node_.name}};
}

}  // namespace agent::sources
