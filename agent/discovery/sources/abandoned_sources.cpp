// Tested by: tests/system/kubernetes_test.py
#include "agent/discovery/sources/abandoned_sources.hpp"

#include "agent/base/model/problem.hpp"
#include "agent/base/model/service.hpp"
#include "agent/discovery/catalog/catalog.hpp"
#include "agent/discovery/catalog/saved_catalog.hpp"
#include "agent/discovery/catalog/views.hpp"
#include "agent/discovery/sources/api_calls.hpp"
#include "agent/discovery/sources/external_source.hpp"
#include "coord/base/async.hpp"
#include "coord/client/client.hpp"
#include "coord/proto/error.hpp"
#include "coord/recipe/lock_queue.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <utility>

namespace agent::sources {
namespace {

constexpr std::chrono::seconds look_at_locks_every{2};
constexpr int empty_looks_max = 3;

}  // namespace

AbandonedSources::AbandonedSources(coord::Client& client,
                                   const catalog::Catalog& catalog,
                                   std::set<std::string> own_nodes,
                                   std::function<bool()> is_master)
    : client_(client),
      catalog_(catalog),
      own_nodes_(std::move(own_nodes)),
      is_master_(std::move(is_master)) {}

void AbandonedSources::publish(const catalog::Publication& publication) {
    if (!publication.synced) return;
    for (const auto& [before, after] : publication.nodes) {
        if (after)
            note(after->record);
        else
            empty_looks_.erase(before->record.name);
    }
    if (std::exchange(has_nodes_, true)) return;
    coord::spawn(client_.io(), "leave sources", leave_former_locks());
    catalog::SavedCatalog known;
    catalog_.save(known);
    for (const auto& node : known.nodes) note(node->record);
}

void AbandonedSources::note(const NodeRecord& node) {
    if (!node.external || !node.meta.contains(source_scope_key)) return;
    empty_looks_.try_emplace(node.name);
    if (!std::exchange(is_watching_, true)) coord::spawn(client_.io(), "sources", watch());
}

coord::Task<void> AbandonedSources::watch() {
    while (!is_stopped_ && !empty_looks_.empty()) {
        co_await pause_for(client_.io(), look_at_locks_every);
        const auto nodes = empty_looks_;
        for (const auto& [node, looks] : nodes) {
            bool is_empty = false;
            if (is_master_()) {
                const auto agents = co_await client_.get_children(source_lock(node));
                is_empty = agents ? agents->names.empty() : agents.error() == coord::Errc::no_node;
            }
            if (empty_looks_.contains(node))
                empty_looks_[node] = is_empty ? std::min(looks + 1, empty_looks_max) : 0;
        }
    }
    is_watching_ = false;
}

coord::Task<void> AbandonedSources::leave_former_locks() {
    for (bool has_left = false; !has_left && !is_stopped_;) {
        co_await pause_for(client_.io(), look_at_locks_every);
        has_left = co_await try_to_leave();
    }
}

coord::Task<bool> AbandonedSources::try_to_leave() {
    const auto locks = co_await client_.get_children(source_locks_root);
    if (!locks) co_return locks.error() != coord::Errc::connection_loss;
    for (const auto& name : locks->names) {
        if (own_nodes_.contains(read_component(name).value_or(""))) continue;
        const auto lock = fmt::format("{}/{}", source_locks_root, name);
        const auto agents = co_await client_.get_children(lock);
        if (!agents && agents.error() == coord::Errc::connection_loss) co_return false;
        if (!agents) continue;
        for (const auto& agent : agents->names) {
            const auto contender = coord::parse_contender(agent);
            if (!contender || contender->id != coord::contender_id(client_.session().id)) continue;
            const auto removed = co_await client_.remove(fmt::format("{}/{}", lock, agent));
            if (!removed) co_return false;
        }
    }
    co_return true;
}

Problems AbandonedSources::problems() const {
    Problems all;
    for (const auto& [node, looks] : empty_looks_) {
        if (looks < empty_looks_max) continue;
        if (node == bridge_node) {
            all.push_back({.name = "consul_abandoned",
                           .text = "no agent bridges to Consul any more, so Consul keeps our "
                                   "instances as they were, and we keep Consul's: start one, or "
                                   "remove what the bridge wrote",
                           .next = "roster bridge remove --help"});
            continue;
        }
        all.push_back({.name = "import_abandoned",
                       .text = "no agent follows " + node +
                               ", so its instances stay as they were: start one, or deregister "
                               "that node, as docs/kubernetes.md says",
                       .about = node});
    }
    return all;
}

}  // namespace agent::sources
