#include "modules/fleet/jobs/own_services.hpp"

#include "agent/discovery/catalog/any_case.hpp"

#include <algorithm>
#include <set>
#include <tuple>

namespace agent::jobs {
namespace {

bool is_broken_everywhere(const catalog::Instances& all) {
    return !all.empty() && std::ranges::all_of(all, &catalog::InstanceView::is_failing);
}

}  // namespace

Serving OwnServices::operator()(std::optional<std::chrono::steady_clock::time_point> since,
                                const std::vector<std::string>& also) const {
    std::set<std::string> unconfirmed;  // ids; empty for the host itself
    for (const auto& [id, check] : registrar.checks())
        if (since && !runner.confirm(id, *since)) unconfirmed.insert(check.definition.service_id);
    std::set<std::string> names(also.begin(), also.end());
    Serving serving;
    for (const auto& [id, service] : registrar.services()) {
        names.insert(service.definition.name);
        serving.warm_up_max = std::max(serving.warm_up_max, service.definition.warm_up);
    }
    if (unconfirmed.contains("")) return serving;
    for (const auto& name : names) {
        const auto service = catalog::unite(catalog.find_spellings(name));
        if (!service) continue;
        if (is_broken_everywhere(service->instances)) serving.broken.insert(fold_case(name));
        for (const auto& instance : service->instances) {
            if (instance.record.node() != node) {
                if (instance.counts_as_capacity()) serving.elsewhere.insert(fold_case(name));
                continue;
            }
            const std::string id(instance.record.id());
            // The catalog may lag behind this host, in both directions.
            const bool serves = instance.counts_as_capacity() &&
                                registrar.services().contains(id) && !unconfirmed.contains(id) &&
                                registrar.service_health(id) != Health::critical;
            if (!serves) continue;
            ++serving.instances[name];
            if (registrar.services().at(id).seen_port.was_open) ++serving.listening[name];
            if (instance.record.warm_up_percent() && instance.since_ms > serving.warming_since_ms)
                std::tie(serving.warming, serving.warming_since_ms) =
                    std::tie(name, instance.since_ms);
            serving.since_ms = std::max(serving.since_ms, instance.since_ms);
        }
    }
    return serving;
}

}  // namespace agent::jobs
