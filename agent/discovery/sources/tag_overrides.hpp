#pragma once
// Takes the tags that other agents ask for: see registry/tag_request.hpp.
//
// Fed by:  a TreeCache of /roster/tags; Catalog, with this host's new instances.
// Read by: Registrar.
// Thread:  agent.
// Holds:   it begins to watch when this host has an instance with EnableTagOverride.

#include "agent/discovery/catalog/views.hpp"
#include "agent/discovery/registry/local_service.hpp"
#include "agent/discovery/registry/registrar.hpp"
#include "coord/base/async.hpp"
#include "coord/client/client.hpp"
#include "coord/recipe/tree_cache.hpp"

#include <optional>

namespace agent::sources {

class TagOverrides {
public:
    static constexpr bool has_no_problems = true;  // The caller learns of a failure.

    TagOverrides(coord::Client& client, registry::Registrar& registrar)
        : client_(client), registrar_(registrar) {}

    void start();  // after the registrar's
    void stop();
    void publish(const catalog::Publication& publication);

private:
    void watch_if_allowed(const registry::LocalService& service);
    coord::Task<void> take(coord::CachedZnode znode);

    coord::Client& client_;
    registry::Registrar& registrar_;
    std::optional<coord::TreeCache> requests_;
    bool is_stopped_ = false;
};

}  // namespace agent::sources
