#include "modules/fleet/repair/cluster_budget.hpp"

#include <algorithm>

namespace agent::repair {
namespace {

bool lists(const std::vector<std::string>& names, const std::string& name) {
    return std::find(names.begin(), names.end(), name) != names.end();
}

}  // namespace

std::string
find_obstacle(const gate::AllPermits& all, const std::string& node, const WantedRepair& wanted) {
    std::size_t others = 0;
    bool is_counted = false;  // this host repairs already
    for (const auto& held : all) {
        if (!held->repairing.empty() && held->host != node) ++others;
        is_counted = is_counted || (!held->repairing.empty() && held->host == node);
        if (wanted.service.empty()) continue;
        if (lists(held->repairing, wanted.service)) return "another instance is being repaired";
        if (wanted.may_harm && lists(held->unmended, wanted.service) && held->host != node)
            return "repair has not helped the instance on " + held->host;
    }
    if (is_counted || others < wanted.hosts_max) return "";
    return "as many hosts as allowed are being repaired";
}

}  // namespace agent::repair
