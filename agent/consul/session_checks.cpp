#include "agent/consul/session_checks.hpp"

#include <algorithm>
#include <vector>

namespace agent::consul {
namespace {

const Check* find_check(const std::vector<Check>& checks, const std::string& id) {
    const auto found = std::find_if(
        checks.begin(), checks.end(), [&](const Check& each) { return each.definition.id == id; });
    return found == checks.end() ? nullptr : &*found;
}

// The state of a check of a service on the node; nothing if there is no such check.
std::optional<Health>
health_at(const catalog::ServiceView& service, const std::string& node, const std::string& check) {
    for (const auto instances : {service.instances.on_node(node), service.instances.held()}) {
        for (const auto& instance : instances) {
            if (instance.record.node() != node) continue;
            const auto checks = instance.record.checks();
            if (const auto* found = find_check(checks, check)) return found->status.health;
        }
    }
    return std::nullopt;
}

std::optional<Health> health_of(const catalog::NodeView& node, const std::string& check) {
    if (check == agent_check && !node.record.external) return Health::passing;
    const auto* found = find_check(node.record.checks, check);
    return found == nullptr ? std::nullopt : std::optional(found->status.health);
}

std::optional<std::string> fault_of(std::optional<Health> health, const std::string& check) {
    if (!health) return "Missing check '" + check + "' registration";
    if (*health == Health::critical) return "Check '" + check + "' is in critical state";
    return std::nullopt;
}

}  // namespace

std::optional<std::string> failed_check(const Session& session, const catalog::Catalog& catalog) {
    if (session.node_checks.empty() && session.service_checks.empty()) return std::nullopt;
    const auto node = catalog.find_node(session.node);
    if (!node) return "Missing node registration";
    for (const auto& id : session.node_checks) {
        if (auto fault = fault_of(health_of(*node, id), id)) return fault;
    }
    for (const auto& [id, name] : session.service_checks) {
        const auto service = catalog.find_service(name);
        const auto health = service ? health_at(*service, session.node, id) : std::nullopt;
        if (auto fault = fault_of(health, id)) return fault;
    }
    return std::nullopt;
}

std::optional<std::string> resolve_checks(Session& session, const catalog::Catalog& catalog) {
    const auto node = catalog.find_node(session.node);
    if (!node) return "Missing node registration";
    session.node = node->record.name;
    // Older clients list checks of services among the node's.
    const auto of_services =
        std::stable_partition(session.node_checks.begin(),
                              session.node_checks.end(),
                              [&](const auto& id) { return health_of(*node, id).has_value(); });
    for (auto id = of_services; id != session.node_checks.end(); ++id)
        session.service_checks.push_back({*id, ""});
    session.node_checks.erase(of_services, session.node_checks.end());
    if (!session.service_checks.empty()) {
        catalog::SavedCatalog all;
        catalog.save(all);
        for (auto& check : session.service_checks) {
            const auto service =
                std::find_if(all.services.begin(), all.services.end(), [&](const auto& each) {
                    return health_at(*each, session.node, check.id).has_value();
                });
            if (service != all.services.end()) check.service = (*service)->name;
        }
    }
    return failed_check(session, catalog);
}

}  // namespace agent::consul
