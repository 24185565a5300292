// Tested by: tests/system/kubernetes_test.py
#include "agent/discovery/sources/imported_node.hpp"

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

constexpr std::size_t import_writers_max = 64;
constexpr std::chrono::seconds failed_writer_stays{2};

}  // namespace

ImportedNode::ImportedNode(coord::Client& client,
                           registry::Registrar& registrar,
                           const catalog::Catalog& catalog,
                           Import given)
    : client_(client),
      registrar_(registrar),
      catalog_(catalog),
      source_(std::move(given.source)),
      resignation_(client.io()) {
    node_.name = std::move(given.node);
    node_.datacenter = registrar.node().datacenter;
    node_.meta[import_key] = std::move(given.scope);
}

void ImportedNode::start(std::function<void()> elected) {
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
        coord::LockRequest{.path = import_lock(node_.name), .data = registrar_.node().name},
        std::move(callbacks));
}

void ImportedNode::stop() {
    election_.reset();
    is_elected_ = false;
    begin_if_allowed();
}

void ImportedNode::set_current(std::string address) {
    node_.address = std::move(address);
    is_current_ = true;
    has_failed_ = false;
    begin_if_allowed();
}

void ImportedNode::set_outdated(bool has_failed) {
    is_current_ = false;
    begin_if_allowed();
    if (has_failed && !std::exchange(has_failed_, true)) resign_soon();
}

void ImportedNode::resign_soon() {
    resignation_.expires_after(failed_writer_stays);
    resignation_.async_wait([this](const auto& cancelled) {
        if (!cancelled && election_ && has_failed_) election_->resign();
    });
}

bool ImportedNode::may_write() const { return is_elected_ && is_current_ && catalog_.synced(); }

void ImportedNode::begin_if_allowed() {
    if (std::exchange(is_writing_, may_write()) == may_write()) return;
    waiting_.clear();
    refusals_.clear();
    if (!is_writing_) return;
    waiting_.insert(node_path(node_.name));
    for (const auto& [path, instance] : wanted_) waiting_.insert(path);
    catalog::SavedCatalog known;
    catalog_.save(known);
    for (const auto& service : known.services)
        for (const auto& instance : service->instances) note(instance);
    write_soon();
}

void ImportedNode::take(const InstanceChanges& changes) {
    for (auto [path, instance] : changes) {
        if (is_writing_) waiting_.insert(path);
        if (!instance) {
            wanted_.erase(path);
            continue;
        }
        instance->node = node_.name;
        if (instance->drain) instance->drain->by = source_;
        instance->service.meta[external_source_key] = source_;
        wanted_[path] = std::move(*instance);
    }
    write_soon();
}

void ImportedNode::publish(const catalog::Publication& publication) {
    begin_if_allowed();
    if (!is_writing_) return;
    for (const auto& [before, after] : publication.nodes)
        if (before && before->record.name == node_.name) waiting_.insert(node_path(node_.name));
    for (const auto& service : publication.services)
        for (const auto& change : catalog::changed_instances(service)) note(change.either());
    write_soon();
}

void ImportedNode::note(const catalog::InstanceView& instance) {
    const auto& record = instance.record;
    if (record.node() != node_.name || !record.external()) return;
    auto path = instance_path(record.service(), record.id(), record.node());
    if (wanted_.contains(path) || find_label(record.meta(), external_source_key) == source_)
        waiting_.insert(std::move(path));
}

// Not at once: a subscriber of the catalog must not write.
void ImportedNode::write_soon() {
    for (; writers_ < std::min(waiting_.size() + in_flight_.size(), import_writers_max); ++writers_)
        boost::asio::post(client_.io(),
                          [this] { coord::spawn(client_.io(), "import", write_waiting()); });
}

coord::Task<void> ImportedNode::write_waiting() {
    const auto is_free = [this](const std::string& path) { return !in_flight_.contains(path); };
    for (auto next = std::ranges::find_if(waiting_, is_free); next != waiting_.end();
         next = std::ranges::find_if(waiting_, is_free)) {
        const auto path = std::move(waiting_.extract(next).value());
        in_flight_.insert(path);
        const auto refused = co_await write(path);
        refusals_.erase(path);
        if (refused && is_writing_) {
            refusals_[path] = refused->message;
            co_await pause_for(client_.io(), std::chrono::seconds(1));
            if (is_writing_) waiting_.insert(path);
        }
        in_flight_.erase(path);
    }
    --writers_;
}

coord::Task<registry::Verdict> ImportedNode::write(std::string path) {
    const auto known = catalog_.find_node(node_.name);
    if (known && (!known->record.external || !known->record.meta.contains(import_key)))
        co_return registry::Rejection{registry::Rejection::Kind::invalid,
                                      "a host has this name: set " + source_ + ".name"};
    std::optional<InstanceRecord> instance;
    if (const auto found = wanted_.find(path); found != wanted_.end()) instance = found->second;
    if (path != node_path(node_.name))
        co_return co_await registrar_.set_external(std::move(path), std::move(instance));
    // Agents may know the other system by different addresses, so the first one stays.
    if (known && known->record.meta == node_.meta) co_return registry::Verdict();
    const std::vector<Check> no_checks;
    co_return co_await registrar_.register_external(node_, std::move(instance), no_checks);
}

Problems ImportedNode::problems() const {
    const auto known = catalog_.find_node(node_.name);
    const auto scope = known ? find_label(known->record.meta, import_key) : "";
    if (!is_elected_ && !scope.empty() && scope != node_.meta.at(import_key))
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
