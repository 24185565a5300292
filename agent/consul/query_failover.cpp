#include "agent/consul/query_failover.hpp"

#include "agent/discovery/catalog/site_choice.hpp"

#include <algorithm>
#include <utility>

namespace agent::consul {
namespace {

// Unknown sites are skipped, as in Consul.
std::vector<std::string> list_failover_sites(const QueryFailover& failover,
                                             const sites::Sites& sites) {
    auto names = list_nearest(sites);
    names.resize(std::min(names.size(), static_cast<std::size_t>(std::max(failover.nearest, 0))));
    const auto add = [&](std::string_view name) {
        const auto* const site = sites.find_named(name);
        if (site != nullptr && !site->record.is_own && std::ranges::count(names, site->name) == 0)
            names.push_back(site->name);
    };
    std::ranges::for_each(failover.datacenters, add);
    for (const auto& target : failover.targets)
        add(target.peer.empty() ? target.datacenter : target.peer);
    return names;
}

}  // namespace

std::vector<std::string> list_nearest(const sites::Sites& sites) {
    std::vector<const sites::Site*> others;
    for (const auto& site : sites.all)
        if (!site.record.is_own) others.push_back(&site);
    std::ranges::stable_sort(others, {}, [](const sites::Site* site) {
        return std::pair(!site->record.is_steady, site->record.round_trip_ms);
    });
    std::vector<std::string> names(others.size());
    std::ranges::transform(others, names.begin(), &sites::Site::name);
    return names;
}

QuerySite choose_query_site(const ServiceQuery& query,
                            const catalog::ServiceView* service,
                            const sites::Sites& sites) {
    const auto names = list_failover_sites(query.failover, sites);
    if (names.empty()) return {};
    std::vector<catalog::SiteOffer> offers;  // of this site, then as `names`
    const auto question = question_of(query);
    const auto offer = [&](const catalog::Instances& instances, catalog::Standing standing) {
        standing.min = 1;  // Rules do not apply.
        standing.is_barred = false;
        const auto is_wanted = [&](const auto& instance) {
            return is_healthy_enough(instance, question) && matches(query, instance);
        };
        offers.push_back({standing, std::ranges::any_of(instances, is_wanted) ? 1U : 0U});
    };
    const auto* const abroad = service == nullptr ? nullptr : service->abroad.get();
    offer(catalog::instances_of(service), abroad == nullptr ? catalog::Standing() : abroad->home);
    for (const auto& name : names) {
        if (const auto* const part = abroad == nullptr ? nullptr : abroad->find(name))
            offer(part->instances, part->standing);
        else
            offers.emplace_back();
    }
    catalog::choose_sites(offers, false);
    const auto chosen =
        std::ranges::find(offers, catalog::SiteUse::needed, &catalog::SiteOffer::use);
    if (chosen == offers.end()) return {.failovers = names.size()};
    const auto tried = static_cast<std::size_t>(chosen - offers.begin());
    return {tried == 0 ? std::string() : names[tried - 1], tried};
}

}  // namespace agent::consul
