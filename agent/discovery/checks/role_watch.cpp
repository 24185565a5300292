#include "agent/discovery/checks/role_watch.hpp"

#include "agent/base/model/check.hpp"
#include "agent/base/model/problem.hpp"
#include "agent/base/model/service.hpp"
#include "agent/base/model/shell_word.hpp"
#include "agent/base/model/tag_check.hpp"
#include "agent/discovery/catalog/any_case.hpp"
#include "agent/discovery/catalog/views.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <cstddef>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace agent::checks {
namespace {

// Agents of release 0.4.0 do not find a missing role in the catalog. Later ones ignore the report.
bool needs_report_of_missing(const catalog::Catalog& catalog) {
    return std::ranges::any_of(catalog.list_nodes(), [](const auto& node) {
        return node->record.version.starts_with("0.4.");
    });
}

// Returns what is wrong; empty if nothing is, or another host reports it.
std::string find_role_fault(const catalog::Catalog& catalog,
                            const catalog::ServiceView& service,
                            const std::string& tag,
                            std::string_view here) {
    constexpr std::size_t named_max = 4;
    std::vector<std::string> holders;
    bool is_reporter = false;
    bool is_undecided = false;
    for (const auto& instance : service.instances) {
        if (instance.is_held()) continue;
        const auto& record = instance.record;
        if (catalog::has_tag(instance, tag))
            holders.push_back(fmt::format("{} on {}", record.id(), record.node()));
        for (const auto& [check, status] : record.checks()) {
            if (!catalog::is_same_name(check.tag, tag)) continue;
            if (!std::exchange(is_reporter, true) && record.node() != here) return {};
            is_undecided = is_undecided || status.output.empty();
        }
    }
    const auto count = holders.size();
    if (!is_reporter || count == 1) return {};
    if (count == 0)
        return !is_undecided && needs_report_of_missing(catalog) ? role_is_missing + tag : "";
    holders.resize(std::min(count, named_max));
    return fmt::format("{} instances have the tag {}: {}", count, tag, fmt::join(holders, ", "));
}

}  // namespace

void RoleWatch::update_checks(const std::set<std::string>& ids) {
    for (const auto& id : ids) {
        const auto check = registrar_.checks().get(id);
        if (check && is_role(check->definition.tag))
            roles_[id] = {check->definition.service_id, check->definition.tag};
        else
            roles_.erase(id);
        // A program without the role may simply let its TTL expire.
        if (check && !check->definition.tag.empty() && is_polled(check->definition.kind))
            polled_.insert(id);
        else
            polled_.erase(id);
    }
}

Problems RoleWatch::find_timeouts() const {
    constexpr std::size_t timeouts_max = 4;
    Problems all;
    for (const auto& id : polled_) {
        const auto check = runner_.timed_out(id) ? registrar_.checks().get(id) : std::nullopt;
        if (!check || found_health(*check) == Health::passing) continue;
        const auto& owner = check->definition.service_id;
        const auto instance = registrar_.find_instance(owner);
        const auto& node = registrar_.node();
        if (!instance || instance->drain || node.drain ||
            aggregate(*instance, &node) == Health::critical)
            continue;
        const auto& service = instance->service.name;
        all.push_back({.name = "tag_check_timeout",
                       .text = fmt::format("{} may be hung: it lacks the tag {} because check {} "
                                           "times out, but it is still in the answers",
                                           owner,
                                           check->definition.tag,
                                           id),
                       .about = id,
                       .service = service,
                       .next = "roster services " + shell_argument(service)});
        if (all.size() >= timeouts_max) break;
    }
    return all;
}

Problems RoleWatch::problems() const {
    std::set<std::pair<std::string, std::string>> roles;  // service name, tag; in lower case
    for (const auto& [check, role] : roles_)
        if (const auto local = registrar_.services().get(role.first))
            roles.emplace(fold_case(local->definition.name), fold_case(role.second));
    auto all = find_timeouts();
    for (const auto& [name, tag] : roles) {
        const auto service = catalog::unite(catalog_.find_spellings(name));
        auto fault =
            service ? find_role_fault(catalog_, *service, tag, registrar_.node().name) : "";
        if (fault.empty()) continue;
        all.push_back({.name = "role_unclear",
                       .text = std::move(fault),
                       .about = fmt::format("{}.{}", tag, name),
                       .service = service->name,
                       .next = "roster services " + shell_word(name)});
    }
    return all;
}

}  // namespace agent::checks
