#include "agent/discovery/gate/unreached.hpp"

#include "agent/base/model/problem.hpp"
#include "agent/discovery/catalog/any_case.hpp"
#include "agent/discovery/catalog/instance_view.hpp"

#include <memory>
#include <string_view>
#include <vector>

namespace agent::gate {

bool Unreached::is_about(std::string_view name) const {
    return service.empty() || catalog::is_same_name(service, name);
}

UnreachedByClient
list_unreached(const std::vector<std::shared_ptr<const catalog::NodeView>>& nodes) {
    UnreachedByClient all;
    for (const auto& node : nodes)
        for (const auto& problem : node->record.problems)
            if (problem.name == is_not_reached)
                all[node->record.name].push_back(
                    {problem.about, problem.service, problem.since_ms});
    return all;
}

}  // namespace agent::gate
