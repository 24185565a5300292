#pragma once
// The HTTP face's copy of the catalog: every service and node as last published.
//
// Fed by:  Catalog's publications, posted from the agent thread.
// Read by: the handlers. BlockingQueries is told which keys were touched.
// Thread:  http. The views themselves are immutable and shared.
// Holds:   the index is never 0 and never decreases, unless the ensemble was restored. apply()
//          reports that, and every waiting query is answered. It works only for the changed
//          instances. It shows other sites only where it says so.

#include "agent/discovery/catalog/any_case.hpp"
#include "agent/discovery/catalog/views.hpp"
#include "coord/base/condition.hpp"

#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

namespace http {

// The keys under which blocking queries wait. Names that differ only in case share a key.
std::string service_key(std::string_view service);
std::string node_key(std::string_view node);
std::string kv_key(std::string_view key);
std::string kv_prefix_key(std::string_view prefix);
inline constexpr std::string_view services_key = "services";  // names and tags
// As services_key, and whenever an instance comes, changes or goes, in any site.
inline constexpr std::string_view registrations_key = "registrations";
inline constexpr std::string_view nodes_key = "nodes";
inline constexpr std::string_view all_key = "all";        // any change of the catalog
inline constexpr std::string_view sites_key = "sites";    // their records, drains and rules
inline constexpr std::string_view remote_key = "remote";  // any change of a whole view
// As services_key and all_key, with all sites and their states.
inline constexpr std::string_view whole_services_key = "whole services";
inline constexpr std::string_view whole_key = "whole";
inline constexpr std::string_view journal_key = "journal";
inline constexpr std::string_view overview_key = "overview";  // also the connection to the core
inline constexpr std::string_view stream_key = "stream";      // the overview, and the journal

// How many instances of a service have each status.
inline constexpr std::array<std::string_view, 6> status_names{
    "passing", "warning", "critical", "maintenance", "draining", "held"};
using StatusCounts = std::array<std::size_t, status_names.size()>;

struct Touched {
    std::vector<std::string> keys;
    bool restored = false;      // the index decreased: earlier results are void
    bool all_services = false;  // the state of a site has changed, which any list of it shows
};

class AddressIndex;

class CatalogView {
public:
    struct Service {
        std::shared_ptr<const agent::catalog::ServiceView> view;
        std::vector<std::string> tags;  // of all instances, sorted, each once
        StatusCounts counts{};
        std::vector<std::ptrdiff_t> tag_uses = {};  // as `tags`
        std::uint64_t changed_at = 0;               // see version()
    };
    // Of one spelling of a service that another site has.
    struct RemoteCounts {
        std::map<std::string, Service, std::less<>> by_site;  // only their tags and counts
        std::uint64_t changed_at = 0;
    };
    // Of a service with all its spellings.
    struct ServiceState {
        std::string spellings;  // equal only for the same ones; empty: there is no such service
        std::uint64_t changed_at = 0;
        std::uint64_t index = 1;
    };
    using Services = agent::catalog::ByAnyCase<Service>;
    using Nodes = agent::catalog::ByAnyCase<std::shared_ptr<const agent::catalog::NodeView>>;

    using WholeViews =
        agent::catalog::ByAnyCase<std::shared_ptr<const agent::catalog::ServiceView>>;

    using ServerNodes = std::map<std::string, std::string, std::less<>>;
    using TimePoint = std::chrono::steady_clock::time_point;
    // The last publication in which an instance came, changed or went. Checks and drains do not count.
    struct Registration {
        std::uint64_t version = 0;
        TimePoint at = {};
    };

    Touched apply(const agent::catalog::Publication& publication, TimePoint now);

    [[nodiscard]] const Services& services() const { return services_; }
    [[nodiscard]] const Nodes& nodes() const { return nodes_; }
    // Both ignore case; see any_case.hpp.
    [[nodiscard]] std::shared_ptr<const agent::catalog::ServiceView>
        find_service(std::string_view) const;
    [[nodiscard]] std::shared_ptr<const agent::catalog::NodeView> find_node(std::string_view) const;
    // Null if there are no sites and no rules.
    [[nodiscard]] const agent::sites::Sites* sites() const { return sites_.get(); }
    [[nodiscard]] const std::shared_ptr<const agent::sites::Sites>& share_sites() const {
        return sites_;
    }
    [[nodiscard]] const agent::catalog::Splits* splits() const { return splits_.get(); }  // or null
    // The whole views of the services that another site has: see catalog/abroad.hpp.
    [[nodiscard]] const WholeViews& remote() const { return remote_; }
    [[nodiscard]] const agent::catalog::ByAnyCase<RemoteCounts>& remote_counts() const {
        return remote_counts_;
    }
    // As find_service(), find_state() and views(), but with the instances of other sites.
    [[nodiscard]] std::shared_ptr<const agent::catalog::ServiceView>
        find_whole(std::string_view) const;
    [[nodiscard]] ServiceState find_whole_state(std::string_view service) const;
    [[nodiscard]] std::vector<std::shared_ptr<const agent::catalog::ServiceView>>
    whole_views() const;
    // Returns the spellings that find_whole() unites.
    [[nodiscard]] std::vector<std::shared_ptr<const agent::catalog::ServiceView>>
    whole_views(std::string_view service) const;
    // Maps the raft_id of each current or former server of the core to its node's name, so that
    // operators can remove a lost server by name.
    [[nodiscard]] const ServerNodes& server_nodes() const { return server_nodes_; }
    // The names of all services, if this view has only some of them; otherwise null.
    [[nodiscard]] const agent::catalog::NameList* directory() const { return directory_.get(); }
    // The same for other sites.
    [[nodiscard]] const agent::catalog::NameList* remote_directory() const {
        return remote_directory_.get();
    }
    // The services with an instance that has this address of its own, and the nodes that have it.
    // The first call builds an index, which is then kept up to date.
    [[nodiscard]] const AddressIndex& addresses();
    // The newest zxid that changed anything; at least 1.
    [[nodiscard]] std::uint64_t index() const { return index_; }
    // Counts the publications. Unlike the index, it grows with every change.
    [[nodiscard]] std::uint64_t version() const { return version_; }
    // The version that last touched this key of the catalog or of the sites.
    [[nodiscard]] std::uint64_t changed_at(std::string_view key) const;
    // `site` as in Request.
    [[nodiscard]] Registration last_registration(std::string_view site) const;
    [[nodiscard]] ServiceState find_state(std::string_view service) const;
    // Of all services, in their order.
    [[nodiscard]] std::vector<std::shared_ptr<const agent::catalog::ServiceView>> views() const;
    [[nodiscard]] bool synced() const { return synced_; }
    [[nodiscard]] bool connected() const { return connected_; }
    // How long the ensemble has been unreachable; zero while it is connected.
    [[nodiscard]] std::chrono::milliseconds last_contact(TimePoint now) const;
    // Whether the agent has only just started or lost its server, and may have the catalog soon.
    [[nodiscard]] bool is_connecting(TimePoint now) const;
    coord::Task<void> await_connection();  // until it is not

private:
    static constexpr std::chrono::seconds connects_within{2};

    void apply(const agent::catalog::Change<agent::catalog::NodeView>& change, Touched& touched);
    void apply(const agent::catalog::Change<agent::catalog::ServiceView>& change, Touched& touched);
    void note_registration(const std::string& site, Touched& touched);
    void apply_sites(const agent::catalog::Publication& publication, Touched& touched);

    Services services_;
    WholeViews remote_;
    agent::catalog::ByAnyCase<RemoteCounts> remote_counts_;  // as `remote_`
    std::shared_ptr<const agent::sites::Sites> sites_;
    std::shared_ptr<const agent::catalog::Splits> splits_;
    Nodes nodes_;
    ServerNodes server_nodes_;
    std::shared_ptr<const agent::catalog::NameList> directory_;
    std::shared_ptr<const agent::catalog::NameList> remote_directory_;
    std::shared_ptr<AddressIndex> addresses_;
    std::uint64_t index_ = 1;
    std::uint64_t version_ = 0;
    std::map<std::string_view, std::uint64_t> changed_at_{{services_key, 0},
                                                          {nodes_key, 0},
                                                          {all_key, 0},
                                                          {sites_key, 0},
                                                          {remote_key, 0},
                                                          {whole_services_key, 0},
                                                          {whole_key, 0}};
    std::map<std::string, Registration, std::less<>> registrations_;  // by site, as in Request
    TimePoint applied_at_;
    bool synced_ = false;
    bool connected_ = false;
    TimePoint connected_at_;  // when it was last connected
    TimePoint lost_at_;       // when it ceased to be current, or the first publication
    coord::Condition connection_changed_;
};

}  // namespace http
