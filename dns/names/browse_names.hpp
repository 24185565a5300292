#pragma once
// DNS-SD (RFC 6763): lets people and programs discover services without knowing their names.
//
//   b._dns-sd._udp, db…, lb…      PTR       the domain to browse
//   _services._dns-sd._udp        PTR       the service types: _<service>._tcp
//   _<service>._tcp               PTR       the service's instances (besides the SRV of RFC 2782)
//   _<tag>._sub._<service>._tcp   PTR       its instances with this tag
//   <instance>._<service>._tcp    SRV, TXT  the instance's address and metadata
//
// Fed by:  ServiceNames.
// Read by: Responder, through AnswerTable.
// Thread:  agent.
// Holds:   an instance is named <id>@<node>, which is unique and survives restarts. The name exists
//          even if the instance is unhealthy. Only the configured services can be browsed.
// Fails:   names that DNS cannot represent or that exceed a limit are left out and counted.

#include "agent/discovery/catalog/catalog.hpp"
#include "dns/names/compilation.hpp"
#include "dns/names/name_records.hpp"
#include "dns/names/selection.hpp"

#include <chrono>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace dns {

class BrowseNames {
public:
    explicit BrowseNames(Compilation& compilation);

    // Whether the service can be browsed. For a given service, the result never changes.
    [[nodiscard]] bool covers(std::string_view service) const;

    // Adds or removes a covered service type. publish() then publishes the new list.
    void add_type(const Labels& key, std::string_view service);
    void remove_type(const Labels& key);
    // If there is a directory, the list is made of that instead.
    void publish(const std::shared_ptr<const agent::catalog::NameList>& directory = nullptr);

    // The functions below are only for covered services.
    void add_pointers(std::string_view service, const Selection& selection, NameRecords& records);
    // Publishes a name for every candidate, with records if it is selected. `published` has the
    // first labels of the published names, concatenated, and is updated.
    void put_instances(std::string_view service,
                       const std::vector<const Candidate*>& candidates,
                       const Selection& selection,
                       std::chrono::seconds ttl,
                       Labels& published);

private:
    [[nodiscard]] std::map<Labels, Labels>
    types_in(const agent::catalog::NameList& directory) const;
    [[nodiscard]] std::optional<Labels> name_of(const agent::catalog::InstanceView& instance,
                                                std::string_view service) const;

    Compilation& compilation_;
    std::map<Labels, Labels> types_;  // by service key
    std::shared_ptr<const agent::catalog::NameList> directory_;
    bool changed_ = true;
};

}  // namespace dns
