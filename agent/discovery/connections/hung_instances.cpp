#include "agent/discovery/connections/hung_instances.hpp"

#include "agent/discovery/connections/endpoints.hpp"

#include <algorithm>
#include <utility>

namespace agent::connections {
namespace {

std::chrono::milliseconds find_failing_interval(const catalog::InstanceView& instance) {
    std::chrono::milliseconds longest{0};
    for (const auto& [check, status] : instance.record.checks())
        if (status.health == Health::critical)
            longest = std::max({longest, check.interval, check.timeout});
    return longest;
}

bool fails_while_drained(const catalog::InstanceView& instance) {
    return instance.is_drained() &&
           std::ranges::any_of(instance.record.checks(), [](const Check& check) {
               return check.status.health == Health::critical;
           });
}

bool has_reachable(const catalog::ServiceView& service,
                   const std::set<host::Endpoint>& unreachable) {
    return std::ranges::any_of(
        verdict::select(service, {.where = {catalog::Scope::plain}}), [&](const auto& choice) {
            return is_in(choice.rule) && !is_among(*choice.instance, unreachable);
        });
}

}  // namespace

void HungInstances::take(const std::vector<bulletins::Finding>& findings, Time now) {
    for (auto& [key, hang] : hangs_) hang.has_finding = false;
    for (const auto& finding : findings) {
        if (finding.kind != bulletins::FindingKind::hung || finding.ended_ms != 0) continue;
        const std::tuple key(finding.service, finding.host, finding.instance);
        hangs_.try_emplace(key, Hang{now}).first->second.has_finding = true;
    }
}

UnwantedPeers HungInstances::take_due(const AnsweredEndpoints& answered,
                                      const std::set<host::Endpoint>& unreachable,
                                      Time now) {
    const auto find = [&answered](const auto& key) {
        const auto& [name, node, id] = key;
        return catalog::instances_of(answered.find_service(name)).with_id(node, id);
    };
    std::erase_if(hangs_, [&](const auto& one) {
        return !one.second.has_finding &&
               std::ranges::none_of(find(one.first), fails_while_drained);
    });
    UnwantedPeers due;
    for (auto& [key, hang] : hangs_) {
        const auto found = find(key);
        if (found.empty()) continue;
        const auto* const service = answered.find_service(std::get<0>(key));
        const auto& instance = found.front();
        auto& since = hang.since;
        if (instance.record.health() != Health::critical) since = now;
        if (now < since + after_ || now < since + 2 * find_failing_interval(instance) ||
            !has_reachable(*service, unreachable))
            continue;
        since = now;
        for (const auto& endpoint : endpoints_of(instance))
            if (!answered.contains(endpoint)) due.insert({endpoint});
    }
    return due;
}

}  // namespace agent::connections
