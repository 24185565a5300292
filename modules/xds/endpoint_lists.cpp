// Tested by: tests/system/xds_test.py
#include "modules/xds/endpoint_lists.hpp"

#include "agent/discovery/catalog/any_case.hpp"
#include "agent/discovery/catalog/split.hpp"
#include "agent/discovery/sinks/desired_set.hpp"
#include "agent/discovery/verdict/selection.hpp"
#include "modules/xds/messages.hpp"

#include <algorithm>
#include <utility>

namespace agent::xds {
namespace {

// As in DNS, "v1.2" is one tag if an instance has it, and otherwise two.
std::vector<std::string> split_tags(const std::string& tags,
                                    const catalog::ServiceView& service,
                                    const catalog::Where& where) {
    if (tags.empty()) return {};
    for (const auto& offered : verdict::find_offered(service, where))
        for (const auto& instance : *offered.instances)
            if (has_tag(instance, tags)) return {tags};
    std::vector<std::string> parts(1);
    for (const char c : tags) {
        if (c == '.')
            parts.emplace_back();
        else
            parts.back() += c;
    }
    return parts;
}

std::string explain_empty_list(const Target& target, const sinks::DesiredService& desired) {
    const auto service = '"' + target.service + '"';
    if (!desired.is_registered) return "Roster knows no service " + service;
    const auto tagged = target.tags.empty() ? "" : " with the tag " + target.tags;
    if (desired.left_out == 0)
        return "Roster has no healthy instance of " + service + tagged + " in service";
    return "Roster has no instance of " + service + tagged + " with an IP address and " +
           (target.port == 0 ? "a port" : "that port");
}

// An instance that was out already keeps its revision. Names with a tag ignore a split, so they do not
// hold it up.
void note_planned_changes(EndpointList& list,
                          const sinks::DesiredService& desired,
                          const catalog::Instances& instances,
                          bool ignores_split) {
    const auto before = std::exchange(list.drained, {});
    for (const auto& [id, node] : desired.drained) {
        auto name = instance_name(id, node);
        const auto known = before.find(name);
        const bool is_new = known == before.end() || known->second == 0;
        list.drained.emplace(std::move(name), is_new ? list.revision : known->second);
    }
    for (const auto& one : instances)
        if (ignores_split && one.has_zero_share())
            list.drained.emplace(instance_name(one.record.id(), one.record.node()), 0);
    const auto split = catalog::split_version(instances);
    if (std::exchange(list.split, split) != split && !ignores_split)
        list.split_since = list.revision;
}

}  // namespace

EndpointLists::Subscription::Subscription(EndpointLists& lists,
                                          Target target,
                                          const Account& account,
                                          const std::function<void()>& on_change)
    : lists_(lists),
      target_(std::move(target)),
      on_change_(on_change),
      entry_(lists.lists_[target_.service].try_emplace(target_, account).first->second) {
    if (!target_.is_plain()) static_cast<void>(entry_.lease.resize(1));  // refuse() has checked it.
    if (entry_.subscribers.empty()) lists.refresh(target_, entry_);
    entry_.subscribers.insert(this);
}

EndpointLists::Subscription::~Subscription() {
    entry_.subscribers.erase(this);
    if (!entry_.subscribers.empty()) return;
    const auto of_service = lists_.lists_.find(target_.service);
    of_service->second.erase(target_);
    if (!of_service->second.empty()) return;
    lists_.lists_.erase(of_service);
    lists_.source_.forget(target_.service);
}

const EndpointList& EndpointLists::Subscription::list() const { return entry_.list; }

EndpointLists::EndpointLists(Source& source, verdict::Question question)
    : source_(source), question_(std::move(question)) {
    question_.weight_max = verdict::listed_weight_max;
}

std::string EndpointLists::refuse(const Target& target, const Account& account) const {
    const auto found = lists_.find(target.service);
    if (target.is_plain() || (found != lists_.end() && found->second.contains(target))) return {};
    Lease trial(account, Use::variants);
    return trial.resize(1) ? std::string() : trial.describe();
}

void EndpointLists::refresh(const std::string& service) {
    const auto found = lists_.find(service);
    if (found == lists_.end()) return;
    for (auto& [target, entry] : found->second) refresh(target, entry);
}

void EndpointLists::refresh(const Target& target, Entry& entry) {
    const auto found = source_.find(target);
    if (!found) return;
    const auto service = narrow(found->service, found->where.scope);
    sinks::DesiredService desired;
    if (service) {
        auto question = question_;
        question.where = found->where;
        question.tags = split_tags(target.tags, *service, found->where);
        desired = sinks::desire(*service, question, target.port);
    }
    auto& list = entry.list;
    auto endpoints = list_endpoints(desired);
    auto encoded = !endpoints.empty()       ? encode_endpoints(std::move(endpoints))
                   : found->failure.empty() ? encode_failure(explain_empty_list(target, desired))
                                            : encode_failure(found->failure);
    const bool has_changed = encoded != list.encoded;
    if (has_changed) {
        list.encoded = std::move(encoded);
        list.revision = next_revision();
    }
    list.is_registered = desired.is_registered;
    list.is_awaited = found->failure.empty() && found->where.scope != catalog::Scope::site;
    note_planned_changes(list, desired, instances_of(service.get()), !target.tags.empty());
    if (has_changed)
        for (const auto* subscriber : entry.subscribers) subscriber->on_change_();
}

std::vector<std::string> EndpointLists::services() const {
    std::vector<std::string> names;
    for (const auto& [service, lists] : lists_) names.push_back(service);
    return names;
}

}  // namespace agent::xds
