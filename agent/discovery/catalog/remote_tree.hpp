#pragma once
// Turns the znodes below /roster/imported into the instances of each service and site.
//
// Fed by:  SiteCaches, with each znode that changed; a saved catalog.
// Read by: SiteViews; the receiver, which compares it with what a site sends.
// Thread:  agent. Pure.
// Holds:   it also has the instances of sites that were removed, until their znodes are. Instances on
//          one host share their node. A change takes time for the changed instances.
// Fails:   a malformed znode is skipped and counted. So is everything above the limit.

#include "agent/discovery/catalog/abroad.hpp"
#include "agent/discovery/catalog/remote_record.hpp"
#include "coord/recipe/skipped_znodes.hpp"
#include "coord/recipe/tree_cache.hpp"

#include <cstddef>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

namespace agent::catalog {

class RemoteTree {
public:
    using Services = std::map<std::string, std::vector<SitePart>, std::less<>>;

    // The znode is at most two levels below the root.
    void put(const coord::CachedZnode& znode);
    void removed(std::string_view path, coord::Zxid zxid);
    // The service still exists, but is no longer followed.
    void drop(const std::string& service);
    // The first take_changed() removes those that have not been read by then.
    void restore(const std::string& service, const std::vector<SitePart>& parts);
    // Applies all that was reported, and returns the services that this has changed.
    std::set<std::string> take_changed();

    // Only `site`, `instances`, `index` and `healthy` of each part are set.
    [[nodiscard]] const Services& services() const { return services_; }
    [[nodiscard]] std::size_t size() const { return static_cast<std::size_t>(count_.value()); }
    // The number of instances, for each site that has any.
    [[nodiscard]] const auto& sizes() const { return sizes_; }
    // Callable from any thread.
    [[nodiscard]] std::vector<coord::Metric> metrics() const { return metrics_.read(); }

private:
    struct Edit {
        // By node and id; null for a removed instance.
        std::map<std::pair<std::string, std::string>, std::optional<InstanceView>> instances;
        CatalogIndex index{};
    };

    Parsed<InstanceView> read(const RemoteName& name, const coord::CachedZnode& znode);
    Parsed<std::shared_ptr<const NodeView>> read_node(const RemoteName& name,
                                                      std::string_view json);
    void note(RemoteName name, std::optional<InstanceView> instance, CatalogIndex at);
    void remove_all(const std::string& service);
    void apply(SitePart& part, Edit& edit);
    void count(SitePart& part, const InstanceView& instance, int by);

    Services services_;
    std::map<std::string, std::map<std::string, Edit>> edits_;  // by service and site
    std::map<std::string, std::size_t, std::less<>> sizes_;     // by site
    std::vector<std::string> unconfirmed_;                      // restored services
    // By the site, the name and the JSON.
    std::unordered_map<std::string, std::weak_ptr<const NodeView>> nodes_;
    std::size_t nodes_in_use_ = 0;  // when the others were last removed

    coord::MetricSet metrics_;
    coord::Gauge count_{
        metrics_, "roster_catalog_imported", "Instances of other sites in the catalog."};
    coord::SkippedZnodes skipped_{"agent.catalog",
                                  metrics_,
                                  "roster_catalog_imports_skipped_total",
                                  "Instances of other sites that are malformed, or too many."};
};

}  // namespace agent::catalog
