#pragma once
// DNS-SD (RFC 6763): lets people and programs discover services without knowing their names.
//
//   b._dns-sd._udp, db…, lb…      PTR       the domain to browse
//   _services._dns-sd._udp        PTR       the service types: _<service>._tcp
//   _<service>._tcp               PTR       the service's instances (besides the SRV of RFC 2782)
//   _<tag>._sub._<service>._tcp   PTR       its instances with this tag
//   <instance>._<service>._tcp    SRV, TXT  the instance's address and metadata
//
// Fed by:  ServiceNames, with the types. ServiceRecords compiles the names of a service.
// Read by: Responder, through AnswerTable.
// Thread:  agent. The list of types is compiled by the thread that asks for it, under a mutex.
// Holds:   an instance is named <id>@<node>, which is unique and survives restarts. The name exists
//          even if the instance is unhealthy. Only the configured services can be browsed.
// Fails:   names that DNS cannot represent or that exceed a limit are left out and counted.

#include "agent/discovery/catalog/catalog.hpp"
#include "dns/names/compilation.hpp"

#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <string_view>

namespace dns {

// Whether the service can be browsed. All its spellings have the same result.
bool is_browsable(const Compilation& compilation, std::string_view service);

class BrowseNames {
public:
    explicit BrowseNames(Compilation& compilation);

    // Adds, respells or removes the type of a browsable service. publish() then publishes the list.
    void add_type(const Labels& key, std::string_view service);
    void remove_type(const Labels& key);
    // If there is a directory, the list is made of that instead.
    void publish(const std::shared_ptr<const agent::catalog::NameList>& directory = nullptr);

private:
    struct Types {
        std::mutex mutex;
        std::map<Labels, Labels> by_key;  // of the service
    };
    class TypeList;

    Compilation& compilation_;
    std::shared_ptr<Types> types_ = std::make_shared<Types>();
    std::shared_ptr<const agent::catalog::NameList> directory_;
    bool changed_ = true;
};

}  // namespace dns
