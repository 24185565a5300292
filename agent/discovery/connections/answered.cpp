#include "agent/discovery/connections/answered.hpp"

#include "agent/base/model/tag_check.hpp"
#include "agent/discovery/catalog/any_case.hpp"
#include "agent/discovery/connections/endpoints.hpp"

#include <algorithm>
#include <string_view>

namespace agent::connections {
namespace {

using AnsweredTags = std::map<std::string_view, std::size_t, catalog::FoldedOrder>;  // instances

// A name with a tag fails over by itself: `primary.db` does so while `db` still has a replica here.
bool is_in_for_a_tag(const verdict::Choice& choice, const AnsweredTags& answered) {
    const bool is_spare = choice.rule == verdict::Rule::stand_by ||
                          choice.rule == verdict::Rule::next_site ||
                          choice.rule == verdict::Rule::other_site;
    const auto has_too_few = [&](std::string_view tag) {
        return !answered.contains(tag) || (answered.at(tag) < choice.standing.min && !is_role(tag));
    };
    return choice.site != nullptr && is_spare && !choice.standing.is_barred &&
           std::ranges::any_of(choice.instance->record.tags(), has_too_few);
}

bool gets_clients(const verdict::Choice& choice) {
    return verdict::is_in(choice.rule) && choice.rule != verdict::Rule::stand_by;
}

}  // namespace

// Apart from the fallback, other instances only decide about an instance's priority.
bool AnsweredEndpoints::is_in(const catalog::InstanceView* instance, verdict::Fallback last) const {
    return instance != nullptr && fallback_of(*instance, question_) <= last;
}

AnsweredEndpoints::Abroad
AnsweredEndpoints::find_in_other_sites(const catalog::ServiceView* view) const {
    if (view == nullptr || !view->abroad) return {};
    Abroad abroad{.nodes = {}, .replaces_home = true};
    const auto choices = verdict::select(*view, question_);
    AnsweredTags tags;
    for (const auto& choice : choices)
        if (gets_clients(choice))
            for (const auto tag : choice.instance->record.tags()) ++tags[tag];
    for (const auto& choice : choices) {
        if (!gets_clients(choice) && !is_in_for_a_tag(choice, tags)) continue;
        if (choice.site == nullptr) {
            abroad.replaces_home = false;
            continue;
        }
        const auto node = catalog::node_in_site(choice.instance->record.node(), choice.site->site);
        for (const auto& endpoint : endpoints_of(*choice.instance)) abroad.nodes[endpoint] = node;
    }
    return abroad;
}

std::vector<host::Endpoint>
AnsweredEndpoints::put(const std::string& name, std::shared_ptr<const catalog::ServiceView> view) {
    auto& service = services_[name];
    const auto before = std::exchange(service.view, std::move(view));
    const auto last_before = service.count.last_needed();
    auto changes = catalog::changed_instances(before.get(), service.view.get());
    for (const auto& [was, is] : changes) {
        if (is != nullptr) service.count.add(*is, question_, 1);
        if (was != nullptr) service.count.add(*was, question_, -1);
    }
    if (service.count.last_needed() != last_before) {
        changes = catalog::changed_instances(before.get(), nullptr);
        for (const auto& instance : catalog::instances_of(service.view.get()))
            changes.push_back({.after = &instance});
    }
    const auto abroad_before =
        std::exchange(service.abroad, find_in_other_sites(service.view.get()));
    for (const auto& [endpoint, node] : service.abroad.nodes) ++endpoints_[{endpoint, &service}];
    for (const auto& [was, is] : changes) {
        if (is_in(is, service.count.last_needed()))
            for (const auto& endpoint : endpoints_of(*is)) ++endpoints_[{endpoint, &service}];
    }
    std::vector<host::Endpoint> gone;
    const auto remove = [&](const host::Endpoint& endpoint) {
        if (--endpoints_.at({endpoint, &service}) == 0) endpoints_.erase({endpoint, &service});
        if (!contains(endpoint)) gone.push_back(endpoint);
    };
    for (const auto& [was, is] : changes)
        if (is_in(was, last_before)) std::ranges::for_each(endpoints_of(*was), remove);
    for (const auto& [endpoint, node] : abroad_before.nodes) remove(endpoint);
    if (!service.view) services_.erase(name);
    return gone;
}

bool AnsweredEndpoints::contains(const host::Endpoint& endpoint) const {
    const auto found = endpoints_.lower_bound({endpoint, nullptr});
    return found != endpoints_.end() && found->first.first == endpoint;
}

std::vector<const AnsweredEndpoints::Service*>
AnsweredEndpoints::find_at(const host::Endpoint& endpoint) const {
    std::vector<const Service*> services;
    auto found = endpoints_.lower_bound({endpoint, nullptr});
    for (; found != endpoints_.end() && found->first.first == endpoint; ++found)
        services.push_back(found->first.second);
    return services;
}

std::set<host::Endpoint>
AnsweredEndpoints::find_all(const boost::asio::ip::address& address) const {
    std::set<host::Endpoint> all;
    auto found = endpoints_.lower_bound({{address, 0}, nullptr});
    for (; found != endpoints_.end() && found->first.first.address() == address; ++found)
        all.insert(found->first.first);
    return all;
}

const catalog::ServiceView* AnsweredEndpoints::find_service(const std::string& name) const {
    const auto found = services_.find(name);
    return found == services_.end() ? nullptr : found->second.view.get();
}

std::set<std::string> AnsweredEndpoints::services_at(const host::Endpoint& endpoint) const {
    std::set<std::string> names;
    for (const auto* service : find_at(endpoint)) names.insert(service->view->name);
    return names;
}

std::string AnsweredEndpoints::node_at(const host::Endpoint& endpoint) const {
    const auto services = find_at(endpoint);
    if (services.empty()) return {};
    const auto& service = *services.front();
    if (service.abroad.nodes.contains(endpoint)) return service.abroad.nodes.at(endpoint);
    // Comparing texts is much cheaper than parsing addresses, and usually finds it.
    const auto address = endpoint.address().to_string();
    for (const bool by_text : {true, false}) {
        for (const auto& instance : service.view->instances) {
            if (by_text && instance.address() != address) continue;
            if (std::ranges::count(endpoints_of(instance), endpoint) > 0 &&
                is_in(&instance, service.count.last_needed()))
                return std::string(instance.record.node());
        }
    }
    return {};
}

bool AnsweredEndpoints::has_others(const host::Endpoint& endpoint,
                                   const std::set<host::Endpoint>& silent,
                                   const FindCorrected& find_corrected) const {
    // Programs may use only a named port, so its silence counts for the whole instance.
    const auto fails = [&](const host::Endpoint& one) {
        return one == endpoint || silent.contains(one);
    };
    return std::ranges::all_of(find_at(endpoint), [&](const auto* service) {
        const auto answers = [&](const auto& instance) {
            return std::ranges::none_of(endpoints_of(instance), fails);
        };
        const auto serves = [&](const verdict::Choice& choice) {
            return choice.site != nullptr && gets_clients(choice) && answers(*choice.instance);
        };
        if (!service->abroad.nodes.empty() &&
            std::ranges::any_of(verdict::select(*service->view, question_), serves))
            return true;
        if (service->abroad.replaces_home) return false;
        const auto* corrected = find_corrected ? find_corrected(service->view->name) : nullptr;
        const auto& view = corrected != nullptr ? *corrected : *service->view;
        return std::ranges::any_of(view.instances, [&](const auto& instance) {
            return is_in(&instance, service->count.last_needed()) && answers(instance);
        });
    });
}

}  // namespace agent::connections
