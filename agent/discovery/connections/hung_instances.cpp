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

bool has_reachable(const catalog::ServiceView& service,
                   const std::set<host::Endpoint>& unreachable) {
    return std::ranges::any_of(
        catalog::select(service, {.where = {catalog::Scope::plain}}), [&](const auto& choice) {
            return is_in(choice.rule) && !is_among(*choice.instance, unreachable);
        });
}

}  // namespace

void HungInstances::take(const std::vector<bulletins::Finding>& findings, Time now) {
    const auto before = std::exchange(since_, {});
    for (const auto& finding : findings) {
        if (finding.kind != bulletins::FindingKind::hung || finding.ended_ms != 0) continue;
        const std::tuple key(finding.service, finding.host, finding.instance);
        since_[key] = before.contains(key) ? before.at(key) : now;
    }
}

UnwantedPeers HungInstances::take_due(const AnsweredEndpoints& answered,
                                      const std::set<host::Endpoint>& unreachable,
                                      Time now) {
    UnwantedPeers due;
    for (auto& [key, since] : since_) {
        const auto& [name, node, id] = key;
        const auto* const service = answered.find_service(name);
        const auto found = catalog::instances_of(service).with_id(node, id);
        if (found.empty()) continue;
        const auto& instance = found.front();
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
