#pragma once
// Publishes the names of a service that other sites have: <service>.service.<site>, .any and .all,
// and the plain name while a rule makes it fail over.
//
// Fed by:  ServiceNames, with whole views, and with the version that has only this site.
// Read by: Responder, through AnswerTable::find_in_site(); QueryNames.
// Thread:  agent.
// Holds:   a service without remote instances has nothing here. A change in another site replaces
//          only the names of that site, `any` and `all`; the plain name only with a rule. Browsing
//          and zone transfers never have other sites.
// Fails:   tags above the limit are left out and counted; those of this site come first.

#include "dns/names/compilation.hpp"
#include "dns/names/service_version.hpp"

#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>

namespace dns {

class SiteNames {
public:
    using View = std::shared_ptr<const agent::catalog::ServiceView>;
    using Version = std::shared_ptr<const ServiceVersion>;

    explicit SiteNames(Compilation& compilation) : compilation_(compilation) {}

    // Notes one spelling of the service; null removes it. `home` is the version that the table has
    // so far, or null. Returns false if no other site has or had the service.
    bool note(const Labels& key, std::string_view name, const View& view, const Version& home);
    // Brings all names of the service up to date. `home` is null if this site lacks the service.
    void put(const Labels& key, const Version& home);
    // Returns null if no other site has the service.
    [[nodiscard]] std::shared_ptr<const SiteVersions> find(const Labels& key) const;

private:
    struct Service {
        std::map<std::string, View, std::less<>> spellings = {};  // only whole views
        std::shared_ptr<const SiteVersions> versions = std::make_shared<const SiteVersions>();
        // By site, then by tag: how many instances have it.
        std::map<std::string, std::map<std::string, int>> tags = {};
        std::shared_ptr<const AnswerSource> plain;  // that the table has; null: none
        std::shared_ptr<const Tags> implied = {};   // whose parents it retains; null: no rule
    };

    [[nodiscard]] SiteVersions build(Service& service, const Version& home);
    [[nodiscard]] Version
    build_site(Service& service, const std::string& name, const agent::catalog::SitePart& part);
    [[nodiscard]] std::shared_ptr<const Tags> join_tags(const SiteVersions& versions,
                                                        const Version& home) const;
    void put_sites(const Labels& key, const SiteVersions& before, const SiteVersions& after);
    void put_plain(const Labels& key, Service& service, const Version& home);
    void retain_implied(Service& service, std::shared_ptr<const Tags> tags);

    Compilation& compilation_;
    std::map<Labels, Service, std::less<>> services_;  // by key
};

}  // namespace dns
