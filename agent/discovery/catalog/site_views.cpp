#include "agent/discovery/catalog/site_views.hpp"

#include "agent/discovery/catalog/site_choice.hpp"
#include "coord/proto/zxid_jump.hpp"

#include <algorithm>
#include <iterator>
#include <tuple>
#include <utility>
#include <vector>

namespace agent::catalog {
namespace {

// Whether arrange() has the same result for both, apart from what concerns single services.
bool is_same_order(const sites::Sites& a, const sites::Sites& b) {
    const auto order_of = [](const sites::Site& site) {
        const auto& record = site.record;
        return std::tuple(site.name,
                          site.is_drained(),
                          record.state,
                          record.is_steady,
                          record.ports == sites::Ports::never,
                          record.round_trip_ms);
    };
    return std::ranges::equal(a.all, b.all, {}, order_of, order_of);
}

// Returns names and patterns.
std::set<std::string> find_changed_services(const sites::Sites& a, const sites::Sites& b) {
    std::set<std::string> changed;
    for (const auto& [one, other] : {std::pair(&a, &b), std::pair(&b, &a)}) {
        for (const auto& rule : one->rules) {
            const auto* const same = other->rule_of(rule.service);
            if (same == nullptr || *same != rule) changed.insert(rule.service);
        }
        for (const auto& site : one->all)
            if (const auto* const same = other->find(site.name))
                std::ranges::set_difference(site.record.exceptions,
                                            same->record.exceptions,
                                            std::inserter(changed, changed.end()));
    }
    return changed;
}

const sites::Sites& sites_or_none(const std::shared_ptr<const sites::Sites>& sites) {
    static const sites::Sites none;
    return sites ? *sites : none;
}

}  // namespace

std::chrono::milliseconds fail_back_of(std::string_view node) {
    constexpr std::chrono::milliseconds shortest = std::chrono::seconds(30);
    constexpr std::size_t spread_ms = 60'000;
    return shortest + std::chrono::milliseconds(std::hash<std::string_view>()(node) % spread_ms);
}

// ---- what changes

SiteViews::Service& SiteViews::track(const std::string& name,
                                     std::shared_ptr<const ServiceView> here) {
    const auto [found, is_new] = services_.try_emplace(name, Service{here, nullptr});
    if (is_new) set_here(found->second, std::move(here));
    changed_.insert(name);
    return found->second;
}

void SiteViews::set_here(Service& service, std::shared_ptr<const ServiceView> here) {
    for (const auto& [before, after] : changed_instances(service.here.get(), here.get())) {
        if (after != nullptr && after->is_healthy()) ++service.healthy_here;
        if (before != nullptr && before->is_healthy()) --service.healthy_here;
    }
    service.here = std::move(here);
}

void SiteViews::take_remote() {
    const auto known_at = std::exchange(restored_after_, std::nullopt);
    const auto known = known_at ? remote_.services() : RemoteTree::Services();
    for (const auto& name : remote_.take_changed()) track(name, options_.find_here(name));
    if (known_at) keep_copies(known, *known_at);
    forget_replaced_copies();
}

void SiteViews::has_read_remote(coord::Zxid zxid) {
    const auto before = std::exchange(read_at_, zxid);
    if (coord::was_restored(before, zxid)) restored_after_ = to_index(before);
}

// The backup may be newer than what this agent knew of a site.
void SiteViews::keep_copies(const RemoteTree::Services& known, CatalogIndex known_at) {
    for (const auto& [name, parts] : known)  // The index of a saved catalog is that of this site.
        for (const auto& part : parts) known_at = std::max(known_at, part.index);
    std::set<std::string> newer;
    const auto is_newer = [known_at](const auto& one) { return one.modify_index > known_at; };
    for (const auto& [name, parts] : remote_.services())
        for (const auto& part : parts)
            if (std::ranges::any_of(part.instances, is_newer)) newer.insert(part.site);
    const auto keep = [&](const std::string& name, const SitePart& part) {
        auto& kept = before_restore_[name];
        if (!newer.contains(part.site) && std::ranges::count(kept, part.site, &SitePart::site) == 0)
            kept.push_back(part);
    };
    for (const auto& [name, parts] : known)
        for (const auto& part : parts) keep(name, part);
    if (directory_) return;  // An agent that follows a part may just not have known the others.
    for (const auto& [name, parts] : remote_.services())
        for (const auto& part : parts) keep(name, {part.site});
}

void SiteViews::drop_remote(const std::string& service) {
    remote_.drop(service);
    if (before_restore_.erase(service) > 0) track(service, options_.find_here(service));
}

void SiteViews::note_compared(const std::string& site, coord::Zxid zxid) {
    compared_at_[site] = zxid;
}

void SiteViews::forget_replaced_copies() {
    const auto is_replaced = [this](const SitePart& part) {
        const auto compared = compared_at_.find(part.site);
        return std::ranges::count(sites_or_none(sites_).all, part.site, &sites::Site::name) == 0 ||
               (compared != compared_at_.end() &&
                coord::count_restores(compared->second) == coord::count_restores(read_at_));
    };
    for (auto& [name, parts] : before_restore_)
        if (std::erase_if(parts, is_replaced) > 0) track(name, options_.find_here(name));
    std::erase_if(before_restore_, [](const auto& one) { return one.second.empty(); });
}

std::vector<SitePart> SiteViews::find_parts(const std::string& name) const {
    std::vector<SitePart> parts;
    for (const auto* const services : {&before_restore_, &remote_.services()}) {
        const auto found = services->find(name);
        if (found == services->end()) continue;
        for (const auto& part : found->second)
            if (std::ranges::count(parts, part.site, &SitePart::site) == 0) parts.push_back(part);
    }
    std::erase_if(parts, [](const auto& part) { return part.instances.empty(); });
    return parts;
}

void SiteViews::set_sites(sites::Sites sites, coord::Zxid zxid) {
    std::erase_if(compared_at_, [&](const auto& one) {
        return std::ranges::count(sites.all, one.first, &sites::Site::name) == 0;
    });
    const auto& before = sites_or_none(sites_);
    if (sites == before) return;
    track_changes(before, sites, zxid);
    index_ = std::max(index_, to_index(zxid));
    is_state_new_ = true;
    sites_ =
        sites == sites::Sites() ? nullptr : std::make_shared<const sites::Sites>(std::move(sites));
    forget_replaced_copies();
}

void SiteViews::track_changes(const sites::Sites& before,
                              const sites::Sites& after,
                              coord::Zxid zxid) {
    const bool concerns_all = !is_same_order(before, after);
    const auto changed = find_changed_services(before, after);
    if (!concerns_all && changed.empty()) return;
    sites_index_ = to_index(zxid);
    const auto rebuild = [this](const std::string& name) { track(name, options_.find_here(name)); };
    const auto is_covered = [&](const std::string& name) {
        return std::ranges::any_of(changed, [&](const auto& one) { return covers(one, name); });
    };
    for (const auto* const services : {&std::as_const(before_restore_), &remote_.services()})
        for (const auto& [name, parts] : *services)
            if (concerns_all || is_covered(name)) rebuild(name);
    for (const auto& name : changed) {
        if (!before.bars_home(name) && !after.bars_home(name)) continue;
        rebuild(name);
        const auto [first, last] = with_capitals_.equal_range(AnyCase{name});
        std::for_each(first, last, rebuild);
    }
}

void SiteViews::set_directory(std::shared_ptr<const NameList> directory) {
    directory_ = std::move(directory);
    is_state_new_ = true;
}

// ---- publications

SiteViews::Published SiteViews::merge(const Published& here, TimePoint now) {
    // The core was restored from a backup.
    if (here->index < state_.index) index_ = sites_index_ = {};
    auto merged = std::make_shared<Publication>(*here);
    std::erase_if(merged->services, [this](const auto& change) {
        const auto& name = change.either().name;
        const bool is_unread = !change.before && options_.is_unread && options_.is_unread(name);
        if (!change.after) with_capitals_.erase(name);
        if (!change.before && fold_case(name) != name) with_capitals_.insert(name);
        if (!is_unread && !services_.contains(name) && !(sites_ && sites_->bars_home(name)))
            return false;
        set_here(track(name, change.before), change.after);
        return true;
    });
    state_ = {.index = here->index,
              .synced = here->synced,
              .connected = here->connected,
              .exact = here->exact,
              .age = here->age,
              .changed_at = here->changed_at,
              .services = {},
              .nodes = {},
              .directory = here->directory,
              .splits = here->splits};
    add_changes(*merged, now);
    return merged;
}

SiteViews::Published SiteViews::take_changes(TimePoint now) {
    if (!state_.synced) return nullptr;
    const bool is_state_new = is_state_new_;
    auto publication = std::make_shared<Publication>(state_);
    add_changes(*publication, now);
    return is_state_new || !publication->services.empty() ? publication : nullptr;
}

void SiteViews::add_changes(Publication& to, TimePoint now) {
    if (!to.synced) return;
    while (!fail_backs_.empty() && fail_backs_.begin()->first <= now) {
        auto name = std::move(fail_backs_.extract(fail_backs_.begin()).value().second);
        if (services_.contains(name)) changed_.insert(std::move(name));
    }
    const auto of_this_site = static_cast<std::ptrdiff_t>(to.services.size());
    for (const auto& name : std::exchange(changed_, {})) {
        auto& service = services_.at(name);
        if (!service.shown && options_.is_unread && options_.is_unread(name)) {
            changed_.insert(name);
            continue;
        }
        auto after = build(name, service, now);
        if (after && after->abroad) index_ = std::max(index_, after->index);
        if (after != service.shown)
            to.services.push_back({std::exchange(service.shown, after), after});
        if (!after || !after->abroad) services_.erase(name);
    }
    std::ranges::inplace_merge(
        to.services, to.services.begin() + of_this_site, {}, [](const auto& one) -> const auto& {
            return one.either().name;
        });
    to.index = std::max(to.index, index_);
    to.sites = sites_;
    to.remote_directory = directory_;
    is_state_new_ = false;
}

std::shared_ptr<const ServiceView>
SiteViews::build(const std::string& name, Service& service, TimePoint now) {
    const auto parts = find_parts(name);
    if (!sites_ || (parts.empty() && !sites_->bars_home(name))) return service.here;
    auto abroad = arrange(service.here, parts, *sites_, sites_->rule_of(name));
    // The sites that `any` has used before do not count for a new rule.
    const auto& shown = service.shown;
    if (shown && shown->abroad && shown->abroad->rule != abroad.rule) service.taken.clear();
    keep_sites(name, service, abroad, now);
    // The index must not go back with the last instance of one site.
    const auto before =
        shown && shown->index <= std::max(index_, state_.index) ? shown->index : CatalogIndex();
    return make_whole(name, std::move(abroad), std::max(before, sites_index_));
}

void SiteViews::keep_sites(const std::string& name,
                           Service& service,
                           Abroad& abroad,
                           TimePoint now) {
    std::map<std::int8_t, std::pair<std::string, Standing*>> by_place{{0, {"", &abroad.home}}};
    std::vector<SiteOffer> offers{{abroad.home, service.healthy_here}};
    for (auto& part : abroad.parts) {
        if (!part.is_listed) continue;
        by_place[part.standing.place] = {part.site, &part.standing};
        offers.push_back({part.standing, part.healthy});
    }
    std::ranges::sort(offers, {}, [](const SiteOffer& offer) { return offer.standing.place; });
    choose_sites(offers, false);
    auto before = std::exchange(service.taken, {});
    for (const auto& offer : offers) {
        const auto& [site, standing] = by_place.at(offer.standing.place);
        const auto was = before.find(site);
        if (offer.use == SiteUse::needed) {
            service.taken.emplace(site, TimePoint::max());
        } else if (was != before.end() && was->second > now && offer.healthy > 0 &&
                   !standing->is_drained && !standing->is_dead) {
            const auto until = std::min(was->second, now + options_.fail_back);
            service.taken.emplace(site, until);
            fail_backs_.emplace(until, name);
            standing->is_kept = true;
        }
    }
}

std::optional<SiteViews::TimePoint> SiteViews::next_change() const {
    return fail_backs_.empty() ? std::nullopt : std::optional(fail_backs_.begin()->first);
}

std::shared_ptr<const ServiceView> SiteViews::find_whole(std::string_view name) const {
    const auto found = services_.find(name);
    return found == services_.end() ? nullptr : found->second.shown;
}

// ---- a saved catalog

SiteViews::Published
SiteViews::restore(const SavedCatalog& saved, const Published& here, TimePoint now) {
    sites_ = saved.sites;
    read_at_ = coord::Zxid{static_cast<std::int64_t>(saved.index)};
    for (const auto& view : saved.remote) {
        remote_.restore(view->name, view->abroad->parts);
        track(view->name, nullptr);
    }
    return merge(here, now);
}

void SiteViews::save(SavedCatalog& to) const {
    for (const auto& [name, service] : services_)
        if (service.shown && service.shown->abroad) to.remote.push_back(service.shown);
    to.sites = sites_;
    to.remote_directory = directory_;
}

}  // namespace agent::catalog
