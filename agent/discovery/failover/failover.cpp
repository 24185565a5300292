#include "agent/discovery/failover/failover.hpp"

#include "agent/discovery/catalog/import_tree.hpp"
#include "agent/discovery/catalog/site_choice.hpp"

#include <fmt/format.h>

#include <algorithm>

namespace agent::failover {
namespace {

Cause cause_of(const catalog::SiteOffer& other, const catalog::Abroad& abroad) {
    if (other.use == catalog::SiteUse::kept) return Cause::returning;
    if (other.standing.is_dead) return Cause::dead;
    if (other.standing.place < 0) return Cause::preferred;
    return abroad.here && abroad.home.is_drained ? Cause::drained : Cause::too_few;
}

}  // namespace

std::size_t count_healthy(const catalog::ServiceView& service, std::size_t max) {
    std::size_t healthy = 0;
    for (const auto& instance : service.instances) {
        if (healthy == max) break;
        if (is_serving(instance)) ++healthy;
    }
    return healthy;
}

std::optional<Failover> find_failover(const catalog::ServiceView* service) {
    if (service == nullptr || !service->abroad || !service->abroad->rule) return std::nullopt;
    const auto& abroad = *service->abroad;
    Failover failover{.min = abroad.home.min,
                      .healthy_here = count_healthy(*service, abroad.home.min)};
    std::vector<catalog::SiteOffer> offers{{abroad.home, failover.healthy_here}};
    for (const auto& part : abroad.parts)
        if (part.is_listed) offers.push_back({part.standing, part.healthy});
    std::ranges::sort(offers, {}, [](const auto& offer) { return offer.standing.place; });
    choose_sites(offers, false);

    failover.cause = Cause::dead;
    for (const auto& offer : offers) {
        if (offer.use > catalog::SiteUse::kept) continue;
        const auto part = std::ranges::find(
            abroad.parts, offer.standing.place, [](const auto& one) { return one.standing.place; });
        if (part == abroad.parts.end()) {
            failover.is_home_in = true;
            continue;
        }
        failover.sites.push_back(part->site);
        failover.cause = std::min(failover.cause, cause_of(offer, abroad));
    }
    return failover.sites.empty() ? std::nullopt : std::optional(std::move(failover));
}

std::string name_sites(const Failover& failover) {
    return fmt::format("{}", fmt::join(failover.sites, ", "));
}

std::string explain(const Failover& failover) {
    switch (failover.cause) {
        case Cause::drained: return "this site is drained";
        case Cause::preferred: return "the rule's order says so";
        case Cause::returning: return "no longer needed: clients return host by host";
        case Cause::dead: return "no instance is healthy here, and none there accepts connections";
        case Cause::too_few: break;
    }
    if (failover.healthy_here == 0) return "no instance is healthy here";
    return fmt::format("the rule asks for {} healthy instances, and this site has {}",
                       failover.min,
                       failover.healthy_here);
}

}  // namespace agent::failover
