#pragma once
// Turns the znodes of services, nodes, drains and splits into views and publications.
//
// Fed by:  Catalog, with each znode that its TreeCaches report.
// Read by: Catalog.
// Thread:  agent. Pure: no ensemble and no clock.
// Holds:   see catalog.hpp.

#include "agent/discovery/catalog/agentless_drains.hpp"
#include "agent/discovery/catalog/floor.hpp"
#include "agent/discovery/catalog/guard.hpp"
#include "agent/discovery/catalog/listed_instances.hpp"
#include "agent/discovery/catalog/saved_catalog.hpp"
#include "agent/discovery/catalog/silent_instances.hpp"
#include "agent/discovery/catalog/split.hpp"
#include "agent/discovery/catalog/views.hpp"
#include "coord/recipe/mirror.hpp"

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace agent::catalog {

// The tagged address of a server whose API does not listen on the address of its node.
inline constexpr std::string_view api_address_tag = "api";

class CatalogTree {
public:
    explicit CatalogTree(CatalogOptions options = {});
    CatalogTree(const CatalogTree&) = delete;  // it points into itself
    CatalogTree& operator=(const CatalogTree&) = delete;

    void subscribe(CatalogSubscriber subscriber) { subscribers_.push_back(std::move(subscriber)); }

    // The znode is at most two levels below /services, or a child of /roster/nodes,
    // /roster/drained or /roster/splits.
    void put_below_services(const coord::CachedZnode& znode);
    void removed_below_services(std::string_view path, coord::Zxid zxid);
    // Call it before the removals that a full read of /services has found.
    void has_read_services(coord::Zxid zxid);
    void put_node(const coord::CachedZnode& znode) { nodes_.put(znode); }
    void removed_node(std::string_view path, coord::Zxid zxid);
    void put_drained(const coord::CachedZnode& znode);
    void removed_drained(std::string_view path, coord::Zxid zxid);
    void put_split(const coord::CachedZnode& znode);
    void removed_split(std::string_view path, coord::Zxid zxid);
    // Publishes all changes reported since the last call, as one step. `changed_at`: the newest
    // transaction that touched anything. `exact`: no further change is pending.
    void settled(coord::Zxid zxid, coord::Zxid changed_at, bool exact, Guard::TimePoint now);
    // When settled() should be called again at the latest, because a vacancy ends.
    [[nodiscard]] std::optional<Guard::TimePoint> next_change() const;
    // Returns the znodes of services that the ensemble will soon remove together with a list of
    // instances. Each is returned once.
    std::vector<std::string> take_endangered() { return std::exchange(endangered_, {}); }
    // The next settled() publishes their changes.
    Guard& guard() { return guard_; }
    Guard& floor_tests() { return floor_.tests(); }
    bool set_silent(HostNames hosts, coord::Zxid zxid);  // Returns whether they are others.
    [[nodiscard]] const SilentHosts& silent() const { return silent_; }
    // Whether the agent that had registered a held instance has returned with its data.
    [[nodiscard]] bool is_agent_back(const InstanceView& instance) const;
    void set_connected(bool connected);

    // For a catalog that follows only a part: see ChosenPart.
    void set_directory(std::shared_ptr<const NameList> directory);
    void on_node_named(std::function<void(const std::string& node)> told);  // by an instance
    // Changes of the service are not published between these two.
    void withhold(const std::string& service) { withheld_.insert(service); }
    void release(const std::string& service);
    // Takes a server's view of a withheld service. The guard gets those of its instances that turn out
    // to be lost.
    void assume(std::shared_ptr<const ServiceView> view);
    // They still exist, but are no longer followed.
    void drop_service(const std::string& name);
    void drop_node(std::string_view name) { nodes_.removed(node_path(name)); }
    [[nodiscard]] bool has_instances_on(std::string_view node) const {
        return services_of_node_.contains(node);
    }
    [[nodiscard]] bool is_published() const { return changed_services_.empty(); }

    // Answers from a saved catalog until the first settled(). Call it before everything else.
    // Subscribers do not get the returned publication.
    std::shared_ptr<const Publication> restore(const SavedCatalog& saved);
    void save(SavedCatalog& to) const;  // as published last

    [[nodiscard]] const CatalogOptions& options() const { return options_; }
    [[nodiscard]] bool synced() const { return synced_; }
    [[nodiscard]] CatalogIndex index() const { return index_; }
    // Publication::changed_at, if nothing has changed since and that was exact.
    [[nodiscard]] std::optional<CatalogIndex> exact_at() const;
    [[nodiscard]] std::shared_ptr<const ServiceView> find_service(std::string_view name) const;
    [[nodiscard]] std::vector<std::shared_ptr<const ServiceView>>
    find_spellings(std::string_view name) const;
    [[nodiscard]] std::shared_ptr<const NodeView> find_node(std::string_view name) const;
    [[nodiscard]] std::shared_ptr<const NodeView>
    find_node_in_any_case(std::string_view name) const;
    [[nodiscard]] const coord::Mirror<NodeView>::Entries& nodes() const { return nodes_.entries(); }
    [[nodiscard]] std::optional<InstanceView> find_instance(std::string_view node,
                                                            std::string_view id) const;
    [[nodiscard]] std::vector<InstanceView> sample_instances_on(std::string_view node,
                                                                std::size_t services_max) const;
    // Callable from any thread.
    [[nodiscard]] std::vector<coord::Metric> metrics() const;

private:
    template <class T>
    using Names = std::map<std::string, T, std::less<>>;

    // The view has the only copy of the instances, of which there may be a million. A coord::Mirror
    // would keep a map entry for each besides, and the views would still have to be built.
    struct Service {
        std::shared_ptr<const ServiceView> view;  // as last published; null: never
        std::shared_ptr<const ServiceView> assumed;
        bool is_registered = false;  // if not, it disappears with its last held instance
        bool is_dropped = false;     // its instances go, but are not lost
        bool has_listed = false;     // in the view
        bool was_withheld = false;   // since its last view, so its changes may be old
        bool has_new_split = false;  // since its last view
        // Differences from the view, by znode name; null for a removed instance.
        Names<std::optional<InstanceView>> changes;
        std::set<std::string, std::less<>> changed_nodes;  // of its instances
        // By znode name: the view's instances whose name does not tell their place in it.
        Names<PackedRecord> unusual;
        CatalogIndex index{};
    };
    struct Edit {
        std::vector<const InstanceView*> goes;
        std::vector<InstanceView> comes;
    };

    void put_instance(const std::string& service, const coord::CachedZnode& znode);
    void forget_service(const std::string& name, coord::Zxid zxid);
    std::vector<Change<NodeView>> take_nodes(coord::Zxid zxid);
    bool take_splits();
    void list_server(const Change<NodeView>& node, CatalogIndex at);
    Service& touch(const std::string& service, CatalogIndex at);
    void touch_services_of(std::string_view node, CatalogIndex at);
    [[nodiscard]] bool has_room(const std::string& service, std::size_t size, std::size_t max);

    [[nodiscard]] InstanceView as_outdated(const InstanceView& saved);
    void forget_unconfirmed(coord::Zxid zxid);
    void take_changes(Publication& publication, Guard::TimePoint now);
    void publish(std::shared_ptr<Publication> publication);
    std::shared_ptr<const ServiceView>
    rebuild(const std::string& name, Service& service, Guard::TimePoint now);
    static std::vector<InstanceView> take_gone_of_assumed(Service& service);
    std::vector<InstanceView> keep_lost(Service& service, std::vector<InstanceView> gone);
    [[nodiscard]] bool is_lost(const InstanceView& instance);
    static void note_name(Service& service, const InstanceView& instance);
    static const InstanceView* find_registered(const Service& service, std::string_view znode);
    void renew_changed_nodes(Service& service, Edit& edit);
    void remove_listed(const std::string& name,
                       const Instances& before,
                       Edit& edit,
                       std::vector<InstanceView>& gone);
    std::vector<InstanceView>
    take_listed(const std::string& name, const Instances& before, const Instances& registered);
    [[nodiscard]] InstanceView renewed(InstanceView instance);
    void
    date(std::vector<InstanceView>& instances, const Service& service, Guard::TimePoint now) const;
    void attach_node(InstanceView& instance);
    [[nodiscard]] registry::Drained list_drains(const std::string& node) const;
    void change_drains(const std::string& node, CatalogIndex at);
    void count_in(const std::string& service, const InstanceView& instance);
    void count_out(const std::string& service, const InstanceView& instance);

    CatalogOptions options_;
    std::vector<CatalogSubscriber> subscribers_;
    bool connected_ = false;
    bool synced_ = false;
    bool is_catching_up_ = true;  // after a start or a lost connection, so changes may be old
    bool restored_ = false;       // no full read has confirmed the saved catalog yet
    bool is_outdated_ = false;    // the saved catalog is too old to hold its missing instances
    std::set<std::string> unconfirmed_;  // saved services that the first read has not found yet
    // By service and znode: instances that come soon, with the index of their znodes.
    std::map<std::pair<std::string, std::string>, CatalogIndex> awaited_;
    coord::Zxid read_at_{};      // when all services were last read, or saved
    bool was_restored_ = false;  // the core; until the next step
    CatalogIndex index_{};
    CatalogIndex changed_at_{};
    bool exact_ = false;

    Names<Service> services_;
    // For each instance on a node, the key of its service; sorted by these pointers.
    Names<std::vector<const std::string*>> services_of_node_;

    // Services changed since the last publication, with the view published then; null: none.
    Names<std::shared_ptr<const ServiceView>> changed_services_;
    std::set<std::string, std::less<>> changed_nodes_;   // only during a publication
    std::set<std::string, std::less<>> changed_drains_;  // nodes without an agent

    std::shared_ptr<const NameList> directory_;  // null: it follows everything
    bool is_directory_new_ = false;
    std::function<void(const std::string& node)> node_named_;
    std::set<std::string> withheld_;

    Guard guard_;
    Floor floor_;
    SilentHosts silent_{options_.guard};
    std::set<std::pair<Guard::TimePoint, std::string>> vacancies_end_;  // with their services

    coord::MetricSet metrics_;
    coord::Gauge service_count_{metrics_, "roster_catalog_services", "Services in the catalog."};
    coord::Gauge instance_count_{
        metrics_, "roster_catalog_instances", "Service instances in the catalog."};
    coord::Gauge node_count_{metrics_, "roster_catalog_nodes", "Nodes in the catalog."};
    coord::Gauge silent_count_{
        metrics_, "roster_catalog_silent_hosts", "Hosts that the servers have marked as silent."};
    coord::Gauge published_index_{
        metrics_, "roster_catalog_index", "Index of the last published change."};
    coord::Counter publications_{metrics_,
                                 "roster_catalog_publications_total",
                                 "Changes published to DNS, HTTP and others."};
    coord::SkippedZnodes skipped_{"agent.catalog",
                                  metrics_,
                                  "roster_catalog_malformed_total",
                                  "Znodes skipped because their name or content is not valid."};
    coord::SkippedZnodes over_limit_{
        "agent.catalog",
        metrics_,
        "roster_catalog_over_limit_total",
        "Services, instances and nodes left out because a limit was reached."};
    coord::Mirror<NodeView> nodes_;
    coord::Mirror<Split> split_mirror_;
    std::shared_ptr<const Splits> splits_;  // as published
    CatalogIndex splits_index_{};           // of their changes since
    ListedInstances listed_{metrics_};
    std::vector<std::string> endangered_;
    AgentlessDrains drains_{skipped_};
};

}  // namespace agent::catalog
