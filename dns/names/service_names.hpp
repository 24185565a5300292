#pragma once
// Publishes <service>.service, and with it all other names of a service.
//
// Fed by:  AnswerCompiler, with the services of the catalog.
// Read by: Responder, through AnswerTable; ReverseNames.
// Thread:  agent.
// Holds:   a change reads only the changed instances, for what concerns other names and the
//          operator: tags, reverse names, loops, limits. The answers are compiled when they are asked
//          for (ServiceVersion); those for zone transfers by draft(). Other sites are left to
//          SiteNames.
// Fails:   names that DNS cannot represent or that exceed a limit are left out and counted.

#include "agent/consul/query.hpp"
#include "agent/discovery/catalog/catalog.hpp"
#include "coord/base/fault.hpp"
#include "dns/names/alias_loops.hpp"
#include "dns/names/browse_names.hpp"
#include "dns/names/compilation.hpp"
#include "dns/names/hostname_notices.hpp"
#include "dns/names/reverse_names.hpp"
#include "dns/names/service_version.hpp"
#include "dns/names/site_names.hpp"

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>

namespace dns {

class ServiceNames {
public:
    ServiceNames(Compilation& compilation, ReverseNames& reverse, AliasLoops loops);

    void update(const std::shared_ptr<const agent::catalog::ServiceView>& view);
    void remove(std::string_view name);
    void set_sites(const std::shared_ptr<const agent::sites::Sites>& sites);
    // Republishes the services whose addresses have begun or ceased to form a loop, and returns their
    // keys. `others_changed`: a name other than a service's may have a different target now.
    std::set<Labels> review_loops(bool others_changed);
    // Call this after a round of changes. `directory`: see Publication.
    void publish(const std::shared_ptr<const agent::catalog::NameList>& directory) {
        browse_.publish(directory);
    }
    // Writes all names of the services that have changed since the last call to the draft.
    void draft();
    // Returns the source of a prepared query's name: the instances of its service that it selects.
    [[nodiscard]] std::shared_ptr<const AnswerSource>
    source_of(const agent::consul::PreparedQuery& query) const;
    // Returns the name that the reverse names of this service's addresses point to.
    [[nodiscard]] std::optional<Labels> reverse_target(const Labels& key) const;

private:
    using View = std::shared_ptr<const agent::catalog::ServiceView>;
    using Version = std::shared_ptr<const ServiceVersion>;
    // Sums over the instances of a service. Equal records count for each.
    struct Sums {
        std::int64_t srv_bytes = 0;  // of the healthy ones, like the next three
        std::int64_t ptr_bytes = 0;
        std::int32_t healthy = 0;
        std::int32_t invalid_addresses = 0;
        std::int32_t left_out = 0;  // tags, names and metadata that DNS cannot represent
        HostnameNotices::Counts hostnames;
    };
    struct Service {
        Version version;
        std::map<std::string, int> tags;  // that DNS can represent: how many instances have each
        Sums sums;
        bool are_tags_changed = false;
        bool is_logged = false;               // a limit was logged
        std::unique_ptr<coord::Fault> fault;  // DNS lacks some of its instances
    };
    using Entry = std::pair<const Labels, Service>;

    void set(const Labels& key, std::string_view name, const View& view);
    void change(Entry& entry, std::string_view name, const View& view);
    void count(Entry& entry,
               const ServiceContent& content,
               const agent::catalog::InstanceView& registered,
               int by);
    void count_tags(Service& service, const std::string& name, const Tags& tags, int by);
    void count_all(Entry& entry, const ServiceContent& content, int by);
    void put(Entry& entry, ServiceContent content);
    void report_left_out(Service& service) const;
    void retain_implied(std::string_view tag);
    void release_implied(std::string_view tag);

    Compilation& compilation_;
    ReverseNames& reverse_;
    BrowseNames browse_;
    SiteNames sites_;
    HostnameNotices hostnames_;
    std::shared_ptr<const agent::sites::Sites> known_sites_;
    AliasLoops loops_;
    bool aliases_changed_ = false;                     // since review_loops()
    std::map<Labels, Service, std::less<>> services_;  // by key
    std::map<Labels, Version> undrafted_;  // by key: the version that the draft has; null: none
};

}  // namespace dns
