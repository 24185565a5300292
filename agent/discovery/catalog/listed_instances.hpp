#pragma once
// The instances that applications list in the data of /services/<name> itself.
//
// Fed by:  CatalogTree, with the znode of each service.
// Read by: CatalogTree, for the view of each service.
// Thread:  agent. Pure.
// Holds:   an instance depends only on the znode, so all agents see the same. Services without a
//          list take no memory.
// Fails:   an unreadable entry is skipped and counted, and a fault names the first one.

#include "agent/discovery/catalog/views.hpp"
#include "coord/base/fault.hpp"
#include "coord/base/metrics.hpp"
#include "coord/recipe/tree_cache.hpp"

#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace agent::catalog {

class ListedInstances {
public:
    explicit ListedInstances(coord::MetricSet& metrics)
        : faults_(metrics, faults_name, faults_help) {}

    // Returns whether the service has listed instances, or had some.
    bool put(const std::string& service, const coord::CachedZnode& znode);
    void forget(const std::string& service) { lists_.erase(service); }
    // From a saved catalog, until the znode is read.
    void restore(const ServiceView& service);

    // Returns the listed instances, in the order of a service's instances. Skips those with the
    // address and port of a registered one: its health and its drain take precedence.
    [[nodiscard]] std::vector<InstanceView> find(const std::string& service,
                                                 const Instances& registered) const;

    // Returns whether the ensemble may remove the znode, and the list with it, because the last
    // registered instance is gone. Reports each case once. `has_registered`: whether the service
    // has instances below its znode.
    bool is_endangered(const std::string& service, bool has_registered);

    static bool is_listed(const InstanceView& instance) {
        return instance.record.znode().starts_with(mark);
    }

private:
    static constexpr char mark = '/';  // no znode's name contains it
    static constexpr auto faults_name = "roster_catalog_list_faults_total";
    static constexpr auto faults_help =
        "Entries left out of the lists of instances that applications write.";

    struct List {
        std::vector<InstanceView> instances;
        bool had_registered = false;
        std::optional<coord::Fault> fault;
    };

    std::map<std::string, List, std::less<>> lists_;
    coord::Counter faults_;
};

}  // namespace agent::catalog
