#include "agent/base/config/repairs.hpp"

#include "agent/base/config/unit_syntax.hpp"

#include <algorithm>
#include <map>
#include <utility>

namespace agent::config {
namespace {

std::vector<Repairable> list_host_repairables(const ServicesFile& declared) {
    std::map<std::string, Repairable> by_check;
    for (const auto& rule : declared.repairs)
        if (rule.service.empty()) by_check[rule.check].rules.push_back(rule);
    for (const auto& check : declared.node_checks) {
        const auto found = by_check.find(check.id);
        if (found == by_check.end()) continue;
        found->second.checks = {check.id};
        found->second.unit = check.systemd;
    }
    std::vector<Repairable> all;
    for (auto& [check, one] : by_check)
        if (check.empty() || !one.checks.empty()) all.push_back(std::move(one));
    return all;
}

bool has_restart(const Repairable& repairable) {
    return std::any_of(repairable.rules.begin(), repairable.rules.end(), [](const auto& rule) {
        return rule.action == restart_action;
    });
}

}  // namespace

std::string unit_to_restart(const ServiceDefinition& service) {
    if (!service.unit.empty()) return service.unit;
    std::vector<std::string> units;
    for (const auto& check : service.checks)
        if (!check.systemd.empty()) units.push_back(check.systemd);
    return units.size() == 1 ? units.front() : std::string();
}

std::optional<Repairable> find_repairable(const ServiceDefinition& declared,
                                          ServiceDefinition registered,
                                          const std::vector<RepairRule>& rules) {
    complete(registered);
    Repairable found{registered.name, registered.id, unit_to_restart(registered)};
    for (const auto& check : registered.checks) found.checks.push_back(check.id);
    for (const auto& rule : rules) {
        if (rule.service != declared.id) continue;
        if (rule.check.empty()) found.rules.push_back({found.id, "", rule.action});
        for (std::size_t i = 0; i < declared.checks.size(); ++i)
            if (declared.checks[i].id == rule.check)
                found.rules.push_back({found.id, found.checks.at(i), rule.action});
    }
    return found.rules.empty() ? std::nullopt : std::optional(std::move(found));
}

std::vector<Repairable> list_repairables(const ServicesFile& declared) {
    auto all = list_host_repairables(declared);
    std::map<std::string_view, std::vector<RepairRule>> by_service;
    for (const auto& rule : declared.repairs) by_service[rule.service].push_back(rule);
    for (const auto& service : declared.services) {
        const auto rules = by_service.extract(service.id);
        if (rules.empty() || !service.unit.empty()) continue;
        if (auto found = find_repairable(service, service, rules.mapped()))
            all.push_back(std::move(*found));
    }
    return all;
}

bool allows_restart(const ServicesFile& declared,
                    const std::string& unit,
                    const std::vector<std::string>& aliases) {
    for (const auto& service : declared.services) {
        if (service.unit.empty() || match_unit(service.unit, unit, aliases).empty()) continue;
        const auto found = find_repairable(service, service, declared.repairs);
        if (found && has_restart(*found)) return true;
    }
    const auto others = list_repairables(declared);
    return std::any_of(others.begin(), others.end(), [&](const Repairable& one) {
        return (one.unit == unit || std::ranges::count(aliases, one.unit) > 0) && has_restart(one);
    });
}

}  // namespace agent::config
