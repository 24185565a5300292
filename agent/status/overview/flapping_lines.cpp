#include "agent/status/overview/flapping_lines.hpp"

#include "agent/base/model/check.hpp"
#include "agent/base/model/problem.hpp"
#include "agent/base/model/service.hpp"
#include "agent/cluster/bulletins/bulletins.hpp"
#include "agent/discovery/catalog/instance_view.hpp"
#include "agent/discovery/catalog/views.hpp"
#include "agent/status/overview/overview.hpp"

#include <cstddef>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace agent::overview {
namespace {

// Whether the flapping instances are all that is wrong with the service.
bool explain_service(const std::vector<Line*>& flapping,
                     const catalog::ServiceView* service,
                     std::size_t expected) {
    std::set<std::pair<std::string_view, std::string_view>> named;  // host, id
    for (const auto* line : flapping) named.emplace(line->host, line->about);
    auto count = named.size();
    for (const auto& instance : catalog::instances_of(service)) {
        if (named.contains({instance.record.node(), instance.record.id()})) continue;
        if (!instance.is_drained() && instance.state() != catalog::State::passing) return false;
        ++count;
    }
    return count >= expected;
}

}  // namespace

void merge_flapping(
    std::vector<Line>& wrong,
    const std::function<const catalog::ServiceView*(const std::string&)>& find_service) {
    std::map<std::pair<Subject, std::string>, std::vector<Line*>> flapping;
    for (auto& line : wrong)
        if (line.problem == is_flapping)
            flapping[{line.subject, fold_case(line.name)}].push_back(&line);
    if (flapping.empty()) return;
    std::vector<std::size_t> merged;
    for (std::size_t i = 0; i < wrong.size(); ++i) {
        const auto& own = wrong[i];
        const auto found = flapping.find({own.subject, fold_case(own.name)});
        if (found == flapping.end() || !own.problem.empty() || own.why == bulletins::stuck_cause)
            continue;
        if (own.subject == Subject::service &&
            !explain_service(found->second, find_service(own.name), own.expected))
            continue;
        for (auto* line : found->second) {
            line->level = own.level;
            line->expected = own.expected;
        }
        merged.push_back(i);
    }
    for (; !merged.empty(); merged.pop_back())
        wrong.erase(wrong.begin() + static_cast<std::ptrdiff_t>(merged.back()));
}

}  // namespace agent::overview
