#pragma once
// Publishes <service>.service and all other names of a service.
//
// Fed by:  AnswerCompiler, with the services of the catalog.
// Read by: Responder, through AnswerTable; ReverseNames.
// Thread:  agent.
// Holds:   the cost of a change is proportional to the changed service. A name exists even if no
//          instance is healthy.
// Fails:   names that DNS cannot represent or that exceed a limit are left out and counted.

#include "agent/consul/query.hpp"
#include "agent/discovery/catalog/catalog.hpp"
#include "coord/base/fault.hpp"
#include "dns/names/alias_loops.hpp"
#include "dns/names/browse_names.hpp"
#include "dns/names/compilation.hpp"
#include "dns/names/name_records.hpp"
#include "dns/names/reverse_names.hpp"
#include "dns/names/selection.hpp"
#include "dns/names/tag_sets.hpp"

#include <chrono>
#include <functional>
#include <list>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

namespace dns {

class ServiceNames {
public:
    ServiceNames(Compilation& compilation, ReverseNames& reverse, AliasLoops loops);

    void update(const std::shared_ptr<const agent::catalog::ServiceView>& view);
    void remove(std::string_view name);
    // Recompiles the services whose addresses have begun or ceased to form a loop, and returns their
    // keys. `others_changed`: a name other than a service's may have a different target now.
    std::set<Labels> review_loops(bool others_changed);
    // Call this after a round of changes. `directory`: see Publication.
    void publish(const std::shared_ptr<const agent::catalog::NameList>& directory) {
        browse_.publish(directory);
    }
    // Returns the answers for a prepared query: the instances of its service that it selects.
    AnswerSet answer(const agent::consul::PreparedQuery& query);
    // Returns the name that the reverse names of this service's addresses point to.
    [[nodiscard]] std::optional<Labels> reverse_target(const Labels& key) const;

private:
    using Candidates = std::vector<const Candidate*>;
    struct Service {
        // Services whose names differ only in case share one DNS name, which answers for all of
        // them.
        std::map<std::string, std::shared_ptr<const agent::catalog::ServiceView>, std::less<>>
            views;
        AliasLoops::Addresses looping;  // Instances with these addresses get their node's instead.
        // These are published in the table:
        std::set<Tags> tags;            // single tags and combinations
        std::set<std::string> ports;    // lower-case
        std::set<Labels> bindings;      // keys
        std::set<IpAddress> addresses;  // that have reverse names
        bool browsable = false;
        bool is_logged = false;             // a limit was logged
        std::optional<coord::Fault> fault;  // DNS lacks some of its instances
        Labels instances;                   // the first labels of the published DNS-SD names
    };

    // Returns all instances of the service. `copies` owns those whose address was replaced.
    static std::vector<Candidate> candidates_of(const Service& service,
                                                std::list<agent::catalog::InstanceView>& copies);
    void rebuild(const Labels& key, Service& service);
    static void report_left_out(Service& service, std::uint64_t left_out, bool lacks_instances);
    void put_names(const Labels& key, Service& service, const std::vector<Candidate>& candidates);
    void
    put_selected(const Labels& key, Service& service, const std::vector<Candidate>& candidates);
    void rebuild_tags(Service& service, const std::vector<Candidate>& candidates);
    void put_tags(const Service& service, const Tags& tags, const Selection& selection);
    void remove_tags(const Service& service, const Tags& tags);
    [[nodiscard]] std::optional<Labels> subtype_of(const Service& service, const Tags& tags) const;
    void rebuild_ports(Service& service, const std::vector<Candidate>& candidates);
    void rebuild_bindings(Service& service,
                          const std::vector<Candidate>& candidates,
                          const Selection& selection);
    void retain_implied(std::string_view tag);
    void release_implied(std::string_view tag);

    // If `port` is set, uses the named port of each instance instead of its default port.
    [[nodiscard]] NameRecords
    compile(const std::string& service, const Selection& selection, std::string_view port = {});
    [[nodiscard]] std::chrono::seconds ttl_of(const std::string& service,
                                              const Selection& selection) const;

    Compilation& compilation_;
    ReverseNames& reverse_;
    BrowseNames browse_;
    AliasLoops loops_;
    bool aliases_changed_ = false;                     // since review_loops()
    std::map<Labels, Service, std::less<>> services_;  // by key
};

}  // namespace dns
