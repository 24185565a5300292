#include "http/server/site_scope.hpp"

#include "agent/discovery/catalog/any_case.hpp"
#include "agent/discovery/catalog/site_choice.hpp"
#include "agent/discovery/verdict/selection.hpp"
#include "http/server/api.hpp"
#include "http/server/catalog_view.hpp"
#include "http/server/cross_origin.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <utility>
#include <vector>

namespace http {
namespace {

std::optional<agent::catalog::Where> find_named_site(const Api& api, std::string_view name) {
    if (name.empty()) return agent::catalog::Where();
    return agent::catalog::find_where(name, api.catalog.sites(), api.options.datacenter);
}

bool is_own_site(const Api& api, std::string_view name) {
    return find_named_site(api, name) == agent::catalog::Where();
}

// Whether the clients of this site leave it, as they do in DNS.
bool is_home_left(const agent::catalog::ServiceView* service) {
    if (service == nullptr || !service->abroad || !service->abroad->home.is_drained) return false;
    return std::ranges::any_of(service->abroad->parts, [](const auto& part) {
        return part.healthy > 0 && !part.standing.is_drained && !part.standing.is_dead;
    });
}

void keep_needed(std::vector<agent::verdict::Offered>& offered,
                 const SiteScope::IsWanted& is_wanted) {
    std::ranges::sort(offered, {}, [](const auto& one) { return one.standing.place; });
    std::vector<agent::catalog::SiteOffer> offers;
    for (const auto& [instances, site, standing] : offered) {
        const auto count =
            std::count_if(instances->begin(), instances->end(), std::cref(is_wanted));
        offers.push_back({standing, static_cast<std::size_t>(count)});
    }
    agent::catalog::choose_sites(offers, false);
    std::vector<agent::verdict::Offered> needed;
    for (std::size_t i = 0; i < offers.size(); ++i)
        if (offers[i].use <= agent::catalog::SiteUse::kept) needed.push_back(offered[i]);
    if (!needed.empty()) offered = std::move(needed);
}

agent::Check make_lost_check(const agent::InstanceRecord& record) {
    agent::Check check;
    check.definition.id = "_site_lost";
    check.definition.name = "Site Lost";
    check.definition.service_id = record.service.id;
    check.status = {agent::Health::critical,
                    "Site " + record.datacenter + " is silent, and its ports do not answer."};
    return check;
}

}  // namespace

std::optional<Response> refuse_other_site(const Api& api, std::string_view name) {
    if (is_own_site(api, name)) return std::nullopt;
    if (!find_named_site(api, name)) return plain(500, "No path to datacenter");
    return plain(501,
                 "Not implemented: of other sites, this agent knows only the instances. Send this "
                 "request to an agent of the site, instead of asking for \"" +
                     shown(name) + "\"");
}

// Go's client adds its `dc` to every request, so `peer` takes precedence.
std::optional<Response> take_site(const Api& api, Request& request, bool has_sites) {
    for (const std::string_view key : {"dc", "peer"}) {
        const auto name = request.query(key);
        if (name.empty() || (key == "peer" && name == "default")) continue;
        const auto where = find_named_site(api, name);
        request.site = is_own_site(api, name) ? "" : agent::fold_case(name);
        if (where && !where->site.empty()) request.site = where->site;
        if (!request.site.empty() && (!has_sites || !where)) return refuse_other_site(api, name);
    }
    std::erase_if(request.target.query,
                  [](const auto& one) { return one.first == "dc" || one.first == "peer"; });
    return std::nullopt;
}

void forget_own_site(const Api& api, Request& request) {
    std::erase_if(request.target.query, [&](const auto& one) {
        return one.first == "dc" && is_own_site(api, one.second);
    });
}

// A site that was removed while a query waited has no instances.
SiteScope::SiteScope(const CatalogView& catalog, std::string_view site, std::string_view service) {
    using agent::catalog::Scope;
    if (site.empty()) return;
    where_ = agent::catalog::find_where(site, nullptr, {})
                 .value_or(agent::catalog::Where{Scope::site, std::string(site)});
    if (catalog.sites() == nullptr) return;
    for (const auto& other : catalog.sites()->all) {
        const auto& record = other.record;
        if (record.is_own || (where_.scope == Scope::site && other.name != site)) continue;
        auto& state = others_[other.name];
        if (record.state != agent::sites::SiteState::linked)
            state.silent_since_ms = record.since_ms;
        state.is_lost = record.state == agent::sites::SiteState::lost;
        state.is_drained = other.is_drained();
        for (const auto& name : record.exceptions)
            if (service.empty() || agent::catalog::is_same_name(name, service))
                state.exceptions.push_back(name);
    }
    if (where_.scope == Scope::all)
        home_.is_drained = is_home_left(catalog.find_whole(service).get());
}

std::string SiteScope::name() const {
    if (is_home()) return {};
    auto name =
        fmt::format(" in {} {} {}", static_cast<int>(where_.scope), where_.site, home_.is_drained);
    for (const auto& [site, state] : others_) {
        name += fmt::format(" {} {} {:d}{:d} {}",
                            site,
                            state.silent_since_ms.value_or(-1),
                            state.is_lost,
                            state.is_drained,
                            fmt::join(state.exceptions, "/"));
    }
    return name;
}

void SiteScope::split(Recipe::Services& services, const IsWanted& is_wanted) const {
    for (const auto& whole : std::exchange(services, {})) {
        auto offered = agent::verdict::find_offered(*whole, where_);
        if (where_.scope == agent::catalog::Scope::any) {
            std::erase_if(offered, [](const auto& one) { return one.standing.is_barred; });
            if (is_wanted && offered.size() > 1) keep_needed(offered, is_wanted);
        }
        for (const auto& [instances, site, standing] : offered) {
            if (instances->empty()) continue;
            services.push_back(
                site == nullptr
                    ? narrow(whole, agent::catalog::Scope::home)
                    : std::make_shared<const agent::catalog::ServiceView>(
                          agent::catalog::ServiceView{whole->name, site->index, *instances}));
        }
    }
}

bool SiteScope::is_remote(const InstanceView& instance) const {
    return !others_.empty() && others_.contains(instance.record.datacenter());
}

std::string_view SiteScope::site_of(const InstanceView& instance) const {
    return is_remote(instance) ? instance.record.datacenter() : std::string_view();
}

const SiteScope::State& SiteScope::state_of(const InstanceView& instance) const {
    return is_remote(instance) ? others_.find(instance.record.datacenter())->second : home_;
}

bool SiteScope::State::has_lost(const InstanceView& instance) const {
    return is_lost != std::ranges::binary_search(exceptions, instance.record.service());
}

bool SiteScope::is_out(const InstanceView& instance) const {
    const auto& state = state_of(instance);
    return state.has_lost(instance) || state.is_drained;
}

agent::catalog::InstanceView SiteScope::show(const InstanceView& instance) const {
    const bool is_renamed = where_.scope != agent::catalog::Scope::site && is_remote(instance);
    auto copy = instance;
    if (!is_renamed && !is_out(instance)) return copy;
    auto record = instance.record.unpack();
    if (is_renamed) record.node = agent::catalog::node_in_site(record.node, record.datacenter);
    if (is_renamed && instance.node) {
        auto node = *instance.node;
        node.record.name = record.node;
        copy.node = std::make_shared<const agent::catalog::NodeView>(std::move(node));
    }
    const auto& state = state_of(instance);
    if (state.has_lost(instance)) {
        record.checks.push_back(make_lost_check(record));
        copy.set(agent::catalog::Reason::failed);
    }
    if (state.is_drained && !record.drain) {
        record.drain = agent::Drain{"Its site is drained."};
        copy.set(agent::catalog::Reason::draining);
    }
    copy.record = agent::PackedRecord(record);
    return copy;
}

void SiteScope::note_silence(List& list) const {
    const auto note = [&list](const State& state) {
        if (const auto since = state.silent_since_ms)
            list.silent_since_ms = std::min(*since, list.silent_since_ms.value_or(*since));
    };
    if (where_.scope != agent::catalog::Scope::any) {
        for (const auto& [site, state] : others_) note(state);
        return;
    }
    for (const auto& section : list.sections)
        for (const auto& block : section->blocks)
            if (block.instances) note(state_of(block.instances->front()));
}

}  // namespace http
