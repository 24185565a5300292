#pragma once
// The catalog's publications: immutable views of services and nodes, and their changes.
//
// Fed by:  CatalogTree.
// Read by: dns, http, Journal, LeaseReaper, through Publications.
// Thread:  any: a published view never changes.

#include "agent/base/config/settings/guard.hpp"
#include "agent/base/host/prober.hpp"
#include "agent/cluster/sites/site.hpp"
#include "agent/discovery/catalog/instances.hpp"
#include "coord/base/change.hpp"
#include "coord/proto/records.hpp"

#include <chrono>
#include <cstddef>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

namespace agent::catalog {

struct Abroad;
struct Split;
using Splits = std::map<std::string, std::shared_ptr<const Split>, std::less<>>;  // see split.hpp

// Instances that have left a zone lately, and that no others have replaced: see vacancies.hpp.
struct Vacancy {
    std::string zone;
    std::set<std::string> tags;  // in lower case
    std::size_t count = 1;
    std::chrono::steady_clock::time_point until;

    bool operator==(const Vacancy&) const = default;
};

// A service without instances stays known (its name answers NODATA) until its znode is removed.
struct ServiceView {
    std::string name;
    CatalogIndex index{};  // newest zxid that changed anything in here, removals included
    Instances instances;
    std::shared_ptr<const Abroad> abroad = {};  // its instances in other sites: see abroad.hpp
    std::vector<Vacancy> vacancies = {};        // the oldest first
};

// Returns none for null.
inline const Instances& instances_of(const ServiceView* service) {
    static const Instances none;
    return service != nullptr ? service->instances : none;
}

// Returns what has changed between any two views of a service; either may be null. It takes time
// for the changed instances, not for all.
inline std::vector<Instances::Change> changed_instances(const ServiceView* before,
                                                        const ServiceView* after) {
    return instances_of(after).changes_since(instances_of(before));
}

using coord::Change;
class NameList;

inline std::vector<Instances::Change> changed_instances(const Change<ServiceView>& service) {
    return changed_instances(service.before.get(), service.after.get());
}

// One consistent step of the catalog.
struct Publication {
    CatalogIndex index{};
    bool synced = false;     // the first full read is done; before that nothing is known for sure
    bool connected = false;  // to the ensemble, right now; if not, answers may be stale
    // Everything published so far is exactly what was registered at `changed_at`: no further change
    // was pending.
    bool exact = false;
    // The age of a catalog from a file; otherwise zero.
    std::chrono::milliseconds age{0};
    // The newest transaction that touched any service or node. If `exact`, it depends only on what
    // is registered, so it is the same on all agents.
    CatalogIndex changed_at{};
    std::vector<Change<ServiceView>> services;  // by name
    std::vector<Change<NodeView>> nodes;        // by name
    // The names of all services, if the catalog has only some of them; otherwise null.
    std::shared_ptr<const NameList> directory = {};
    // Only for readers of all sites. Each stays the same object until it changes.
    std::shared_ptr<const sites::Sites> sites = {};         // null: there are none, and no rules
    std::shared_ptr<const NameList> remote_directory = {};  // as `directory`, of other sites
    // It stays the same object until it changes. Null: the core has not been read yet.
    std::shared_ptr<const Splits> splits = {};
};

inline Publication without_changes(const Publication& publication) {
    return {.index = publication.index,
            .synced = publication.synced,
            .connected = publication.connected,
            .exact = publication.exact,
            .age = publication.age,
            .changed_at = publication.changed_at,
            .services = {},
            .nodes = {},
            .directory = publication.directory,
            .sites = publication.sites,
            .remote_directory = publication.remote_directory,
            .splits = publication.splits};
}

using CatalogSubscriber = std::function<void(const std::shared_ptr<const Publication>&)>;

struct CatalogOptions {
    std::size_t instances_max = 2'000'000;
    std::size_t services_max = 200'000;
    std::size_t nodes_max = 200'000;
    config::GuardConfig guard = {};
    bool follows_all = true;   // false: only the services and nodes that are chosen
    std::string own_api = {};  // an IP address; it stands for servers that have api_address_tag
    std::string node = {};     // of this agent; it decides when a site that stood in leaves answers
    // Tests held instances, and outlives the catalog. Null: none of them accepts a connection.
    host::Prober* prober = nullptr;
    // The core's time of day. It dates the changes that this agent has not seen happen.
    std::function<std::int64_t()> clock_ms = [] { return std::int64_t{0}; };
};

}  // namespace agent::catalog
