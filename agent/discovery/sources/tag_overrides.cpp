// Tested by: tests/system/changing_tags_test.py
#include "agent/discovery/sources/tag_overrides.hpp"

#include "agent/discovery/catalog/views.hpp"
#include "agent/discovery/registry/local_service.hpp"
#include "agent/discovery/registry/tag_request.hpp"
#include "coord/base/async.hpp"
#include "coord/recipe/tree_cache.hpp"

#include <string>

namespace agent::sources {

void TagOverrides::start() {
    for (const auto& [id, service] : registrar_.services()) watch_if_allowed(service);
}

void TagOverrides::stop() {
    is_stopped_ = true;
    if (requests_) requests_->stop();
}

void TagOverrides::publish(const catalog::Publication& publication) {
    const auto& here = registrar_.node().name;
    for (const auto& service : publication.services) {
        if (requests_ || !service.after || service.after->instances.on_node(here).empty()) continue;
        for (const auto& change : catalog::changed_instances(service)) {
            const auto& record = change.either().record;
            if (record.node() != here) continue;
            if (const auto local = registrar_.services().get(std::string(record.id())))
                watch_if_allowed(*local);
        }
    }
}

void TagOverrides::watch_if_allowed(const registry::LocalService& service) {
    if (requests_ || is_stopped_ || !service.definition.enable_tag_override) return;
    const auto put = [this](const auto& znode) { coord::spawn(client_.io(), "tags", take(znode)); };
    requests_.emplace(client_,
                      registry::tags_root,
                      1,
                      coord::TreeCacheCallbacks{put, [](auto, auto) {}, [](auto) {}});
    requests_->start();
}

coord::Task<void> TagOverrides::take(coord::CachedZnode znode) {
    const auto request = registry::read_tag_request(znode.data);
    if (is_stopped_ || !request || request->node != registrar_.node().name) co_return;
    const auto refused = co_await registrar_.override_tags(request->id, request->tags);
    if (!refused) co_await client_.set_data(znode.path, "");
}

}  // namespace agent::sources
