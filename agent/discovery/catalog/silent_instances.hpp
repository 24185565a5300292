#pragma once
// Gives the instances of silent hosts their reason.
//
// Fed by:  CatalogTree, with each view of a service; Following, with the excerpts of servers.
// Read by: select(), through Reason::silent.
// Thread:  any; pure.
// Holds:   if so many hosts of a service are silent that the guard would hold their instances, no
//          further one is marked. Without a silent host, it costs nothing.

#include "agent/discovery/catalog/saved_catalog.hpp"
#include "agent/discovery/catalog/views.hpp"

#include <cstdint>
#include <functional>
#include <set>
#include <string>

namespace agent::catalog {

using HostNames = std::set<std::string, std::less<>>;

struct SilentHosts {
    config::GuardConfig guard;
    HostNames names = {};

    // `before`: the last result for this service. InstanceView::attach() takes the reason away.
    [[nodiscard]] Instances mark(Instances now, const Instances& before, std::int64_t now_ms) const;
    void mark(SavedCatalog& excerpt, std::int64_t now_ms) const;
};

}  // namespace agent::catalog
