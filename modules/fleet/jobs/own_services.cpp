#include "modules/fleet/jobs/own_services.hpp"

#include "agent/discovery/catalog/any_case.hpp"

#include <algorithm>
#include <set>

namespace agent::jobs {
namespace {

bool is_broken_everywhere(const catalog::Instances& all) {
    return !all.empty() && std::ranges::all_of(all, &catalog::InstanceView::is_failing);
}

void add_serving(const std::string& name,
                 const catalog::InstanceView& instance,
                 const registry::LocalService& local,
                 Serving& to) {
    ++to.instances[name];
    if (local.seen_port.was_open) ++to.listening[name];
    to.since_ms = std::max(to.since_ms, instance.since_ms);
    if (!instance.record.warm_up_percent() || instance.since_ms <= to.warming_since_ms) return;
    to.warming = name;
    to.warming_since_ms = instance.since_ms;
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
            if (serves) add_serving(name, instance, registrar.services().at(id), serving);
        }
    }
    return serving;
}

}  // namespace agent::jobs
