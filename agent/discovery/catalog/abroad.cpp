#include "agent/discovery/catalog/abroad.hpp"

#include <algorithm>
#include <tuple>
#include <utility>

namespace agent::catalog {
namespace {

// Where a site stands in the order. Sites that are not steady come after the others, but never
// change sides with this site: a silent link must not promote it.
struct SiteRank {
    bool is_after_home = true;
    bool is_unsteady = false;
    std::size_t distance = 0;

    [[nodiscard]] auto key() const { return std::tuple(is_after_home, is_unsteady, distance); }
};

SiteRank
rank_of(const sites::Site& site, const sites::Sites& all, const sites::FailoverRule* rule) {
    SiteRank rank{.is_unsteady = !site.record.is_steady, .distance = site.record.round_trip_ms};
    if (rule == nullptr || rule->to.empty()) return rank;
    const auto* const own = all.own();
    rank.is_after_home = own == nullptr || !rule->prefers(site.name, own->name);
    rank.distance =
        static_cast<std::size_t>(std::ranges::find(rule->to, site.name) - rule->to.begin());
    return rank;
}

bool has_other_sites(const Change<ServiceView>& service) {
    return (service.before && service.before->abroad) || (service.after && service.after->abroad);
}

}  // namespace

std::optional<Where>
find_where(std::string_view name, const sites::Sites* sites, std::string_view datacenter) {
    const auto folded = fold_case(name);
    if (folded == fold_case(datacenter)) return Where();
    if (folded == sites::any_site) return Where{Scope::any};
    if (folded == sites::all_sites) return Where{Scope::all};
    const auto* const site = sites == nullptr ? nullptr : sites->find_named(folded);
    if (site == nullptr) return std::nullopt;
    return site->record.is_own ? Where() : Where{Scope::site, site->name};
}

const SitePart* Abroad::find(std::string_view site) const {
    const auto found = std::ranges::find(parts, site, &SitePart::site);
    return found == parts.end() ? nullptr : &*found;
}

Abroad arrange(std::shared_ptr<const ServiceView> here,
               std::vector<SitePart> parts,
               const sites::Sites& sites,
               const sites::FailoverRule* rule) {
    Abroad abroad{std::move(here)};
    if (rule != nullptr) abroad.rule = *rule;
    const auto min = rule == nullptr ? std::uint16_t{1} : rule->min;
    const auto* const own = sites.own();
    abroad.home = {.is_drained = own != nullptr && own->is_drained(),
                   .min = min,
                   .is_barred = rule != nullptr && rule->bars_home()};

    // A site has the same place for all spellings of a service.
    std::vector<std::pair<SiteRank, const sites::Site*>> order;
    for (const auto& site : sites.all)
        if (&site != own) order.emplace_back(rank_of(site, sites, rule), &site);
    std::ranges::stable_sort(order, {}, [](const auto& one) { return one.first.key(); });
    auto place =
        -std::ranges::count_if(order, [](const auto& one) { return !one.first.is_after_home; });
    for (const auto& [rank, site] : order) {
        if (place == 0) ++place;
        const auto own_place = static_cast<std::int8_t>(place++);
        const auto part = std::ranges::find(parts, site->name, &SitePart::site);
        if (part == parts.end() || part->instances.empty()) continue;
        part->state = site->record.state_of(part->instances.front().record.service());
        part->is_listed = rule == nullptr || rule->allows(site->name);
        // Ports that have never accepted prove nothing against a site that the rule prefers.
        const bool is_unreachable = site->record.ports == sites::Ports::never && rank.is_after_home;
        part->standing = {.place = own_place,
                          .is_drained = site->is_drained(),
                          .is_dead = part->state == sites::SiteState::lost || is_unreachable,
                          .min = min};
        abroad.parts.push_back(std::move(*part));
    }
    return abroad;
}

std::shared_ptr<const ServiceView>
make_whole(const std::string& name, Abroad abroad, CatalogIndex index) {
    if (abroad.parts.empty() && !(abroad.here && abroad.home.is_barred)) return abroad.here;
    if (abroad.here) index = std::max(index, abroad.here->index);
    for (const auto& part : abroad.parts) index = std::max(index, part.index);
    auto whole = abroad.here ? *abroad.here : ServiceView();
    whole.name = name;
    whole.index = index;
    whole.abroad = std::make_shared<const Abroad>(std::move(abroad));
    return std::make_shared<const ServiceView>(std::move(whole));
}

std::shared_ptr<const ServiceView> narrow(const std::shared_ptr<const ServiceView>& view,
                                          Scope scope) {
    if (!view || !view->abroad) return view;
    const bool stays_home = scope == Scope::home || (scope == Scope::plain && !view->abroad->rule);
    return stays_home ? view->abroad->here : view;
}

Publication narrow(const Publication& publication, Scope scope) {
    auto narrowed = publication;
    for (auto& [before, after] : narrowed.services) {
        before = narrow(before, scope);
        after = narrow(after, scope);
    }
    std::erase_if(narrowed.services, [](const auto& one) { return one.before == one.after; });
    return narrowed;
}

std::shared_ptr<const Publication> narrow(const std::shared_ptr<const Publication>& publication,
                                          Scope scope) {
    if (std::ranges::none_of(publication->services, has_other_sites)) return publication;
    return std::make_shared<const Publication>(narrow(*publication, scope));
}

std::string node_in_site(std::string_view node, std::string_view site) {
    return std::string(node) + "." + std::string(site);
}

}  // namespace agent::catalog
