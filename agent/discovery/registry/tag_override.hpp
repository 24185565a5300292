#pragma once
// EnableTagOverride: catalog/register on any host changes the tags of an agent's instance.
//
// Only an instance's own agent may write its znode. So the caller's agent leaves the tags in an
// ephemeral znode below /roster/tags. The other stores and publishes them, and empties that znode.
//
// Fed by:  external_entries, on the caller's agent; a TreeCache, on that of the instance.
// Thread:  agent.
// Holds:   success means that the tags are on disk and in the tree. Only agents that have such an
//          instance watch /roster/tags.
// Fails:   Rejection::Kind::unavailable, if the other agent does not answer in time.

#include "agent/discovery/catalog/views.hpp"
#include "agent/discovery/registry/local_services.hpp"
#include "agent/discovery/registry/registrar.hpp"
#include "coord/base/async.hpp"
#include "coord/client/client.hpp"
#include "coord/recipe/tree_cache.hpp"

#include <optional>
#include <string>

namespace agent::registry {

// Asks the agent of this instance to take its tags.
coord::Task<Verdict> ask_for_tags(coord::Client& client, InstanceRecord instance);

class TagOverrides {
public:
    static constexpr bool has_no_problems = true;  // The caller learns of a failure.

    TagOverrides(coord::Client& client, Registrar& registrar)
        : client_(client), registrar_(registrar) {}

    void start();  // after the registrar's
    void stop();
    void publish(const catalog::Publication& publication);

private:
    void watch_if_allowed(const LocalService& service);
    coord::Task<void> take(coord::CachedZnode request);

    coord::Client& client_;
    Registrar& registrar_;
    std::optional<coord::TreeCache> requests_;
    bool is_stopped_ = false;
};

}  // namespace agent::registry
