#include "agent/discovery/failover/failover.hpp"

#include "agent/discovery/catalog/remote_tree.hpp"
#include "agent/discovery/catalog/site_choice.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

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
        if (instance.is_healthy()) ++healthy;
    }
    return healthy;
}

std::optional<Failover> find_failover(const catalog::ServiceView* service) {
    if (service == nullptr || !service->abroad || !service->abroad->rule) return std::nullopt;
    const auto& abroad = *service->abroad;
    Failover failover{.min = abroad.home.min,
                      .healthy_here = count_healthy(*service, abroad.home.min),
                      .is_exclusive = abroad.rule->active.has_value()};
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

bool depends_on(const catalog::ServiceView* service, std::string_view site) {
    if (service == nullptr || !service->abroad || !service->abroad->rule) return false;
    const auto& home = service->abroad->home;
    if (!home.is_drained && !home.is_barred && count_healthy(*service, 1) > 0) return false;
    bool is_offered = false;
    for (const auto& part : service->abroad->parts) {
        if (!part.is_listed || part.healthy == 0 || part.standing.is_dead) continue;
        if (part.site != site && !part.standing.is_drained) return false;
        is_offered = is_offered || part.site == site;
    }
    return is_offered;
}

bool Failovers::is_here(std::string_view service) const {
    return std::ranges::any_of(catalog::spellings(views_, service),
                               [](const auto& view) { return !view->instances.empty(); });
}

std::shared_ptr<const catalog::ServiceView> Failovers::find_whole(std::string_view name) const {
    auto all = catalog::spellings(views_, name);
    const auto has_rule = [](const auto& view) { return view->abroad && view->abroad->rule; };
    if (std::ranges::none_of(all, has_rule)) return nullptr;
    std::ranges::stable_sort(all, {}, [](const auto& view) { return view->instances.empty(); });
    return catalog::unite(all);
}

std::vector<Failovers::Move> Failovers::apply(const catalog::Publication& publication) {
    for (const auto& change : publication.services) {
        if (change.after)
            views_.insert_or_assign(change.after->name, change.after);
        else
            views_.erase(change.either().name);
    }
    std::vector<Move> moves;
    if (!publication.sites && all_.empty()) return moves;
    for (const auto& change : publication.services) {
        // A view without other sites may be older than the one before it.
        Move move{change.either().name, change.either().index};
        if (change.before) move.index = std::max(move.index, change.before->index);
        if (const auto was = all_.find(catalog::AnyCase{move.service}); was != all_.end())
            move.before = std::move(all_.extract(was).mapped());
        const auto whole = find_whole(move.service);
        move.after = find_failover(whole.get());
        if (move.after) all_.emplace(whole->name, *move.after);
        if (move.before.value_or(Failover()).sites == move.after.value_or(Failover()).sites)
            continue;
        move.is_healthy_here =
            std::ranges::any_of(catalog::spellings(views_, move.service),
                                [](const auto& view) { return count_healthy(*view, 1) > 0; });
        move.is_barred = whole && whole->abroad->home.is_barred;
        const auto* const rule =
            publication.sites ? publication.sites->rule_of(move.service) : nullptr;
        if (rule != nullptr && rule->active && rule->active->is_moving())
            continue;  // That has a note.
        moves.push_back(std::move(move));
    }
    return moves;
}

std::string name_sites(const Failover& failover) {
    return fmt::format("{}", fmt::join(failover.sites, ", "));
}

std::string explain(const Failover& failover) {
    if (failover.is_exclusive)
        return failover.cause == Cause::dead
                   ? "its exclusive rule names that site, but the site is lost"
                   : "its exclusive rule names that site";
    switch (failover.cause) {
        case Cause::drained: return "this site is drained";
        case Cause::preferred: return "the order in its failover rule says so";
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
