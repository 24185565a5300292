#pragma once
// The current registrations of the whole cluster, or of a chosen part: an immutable view per
// service and per node.
//
// Fed by:  TreeCaches of services, nodes, drains and splits, whose watches report each change.
// Read by: dns, http, Journal, LeaseReaper, through Publications.
// Thread:  agent. A published view is immutable and may be read on any thread.
// Holds:   the catalog changes only because a watch fired. The index only grows. A service is
//          published exactly when its view changes. Nothing is published as known before all
//          caches have read everything once.
// Fails:   a malformed znode is skipped and counted, and logged once. So is everything above the
//          limits.

#include "agent/discovery/catalog/saved_catalog.hpp"
#include "agent/discovery/catalog/silent_instances.hpp"
#include "agent/discovery/catalog/views.hpp"
#include "coord/base/async.hpp"
#include "coord/base/metrics.hpp"
#include "coord/client/client.hpp"

#include <chrono>
#include <memory>
#include <optional>
#include <string_view>
#include <vector>

namespace agent::catalog {

class ChosenPart;
class RemoteTree;

class Catalog {
public:
    static constexpr bool raises_faults = true;

    explicit Catalog(coord::Client& client, const CatalogOptions& options = {});
    ~Catalog();
    Catalog(const Catalog&) = delete;
    Catalog& operator=(const Catalog&) = delete;

    // See CatalogTree. The publication has all sites.
    std::shared_ptr<const Publication> restore(const SavedCatalog& saved);
    void save(SavedCatalog& to) const;
    // Call it before start(). `subscriber` gets every publication, in index order, on the agent
    // thread. It must not write to coord.
    void subscribe(CatalogSubscriber subscriber);
    // The same, but with the instances of other sites: see abroad.hpp. These are called first.
    void subscribe_to_all_sites(CatalogSubscriber subscriber);
    void start();
    void stop();  // Nothing is published any more.
    // Call it with every state of the client's session. A change is published.
    void set_connected(bool connected);
    // The hosts that count as silent from now on. `zxid`: when the servers have said so.
    void set_silent(HostNames hosts, coord::Zxid zxid);
    void mark_silent(SavedCatalog& excerpt) const;

    [[nodiscard]] const CatalogOptions& options() const;
    // Chooses what to follow. Null if the catalog follows all.
    [[nodiscard]] ChosenPart* chosen() const;

    [[nodiscard]] bool synced() const;
    [[nodiscard]] CatalogIndex index() const;
    // Publication::changed_at, if the published state is exact right now.
    [[nodiscard]] std::optional<CatalogIndex> exact_at() const;
    [[nodiscard]] std::shared_ptr<const ServiceView> find_service(std::string_view name) const;
    // The services that lookups take for this one: unite() makes one view of them.
    [[nodiscard]] std::vector<std::shared_ptr<const ServiceView>>
    find_spellings(std::string_view name) const;
    // In any spelling.
    [[nodiscard]] std::shared_ptr<const NodeView> find_node(std::string_view name) const;
    [[nodiscard]] std::vector<std::shared_ptr<const NodeView>> list_nodes() const;
    // Not a held one. It takes time for the services of the node.
    [[nodiscard]] std::optional<InstanceView> find_instance(std::string_view node,
                                                            std::string_view id) const;
    // Returns one instance for each of the first services that the node has.
    [[nodiscard]] std::vector<InstanceView> sample_instances_on(std::string_view node,
                                                                std::size_t services_max) const;
    // Whether it cannot read the znode of this node, or of one of its instances: see CachedZnode.
    [[nodiscard]] bool withholds_entry_of(std::string_view node) const;
    // With its instances in other sites, if it has any.
    [[nodiscard]] std::shared_ptr<const ServiceView> find_whole(std::string_view name) const;
    [[nodiscard]] std::shared_ptr<const sites::Sites> sites() const;  // see Publication
    [[nodiscard]] const RemoteTree& remote() const;
    // Completes once everything of this site up to `zxid` is published.
    coord::Task<coord::Result<void>> reached(coord::Zxid zxid, std::chrono::milliseconds patience);
    // The same, and also sites, rules and remote instances.
    coord::Task<coord::Result<void>> reached_with_sites(coord::Zxid zxid,
                                                        std::chrono::milliseconds patience);
    // Callable from any thread.
    [[nodiscard]] std::vector<coord::Metric> metrics() const;

private:
    struct State;
    std::shared_ptr<State> state_;
};

}  // namespace agent::catalog
