#include "coord/server/member_plans.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <sstream>

namespace coord {
namespace {

constexpr std::array<std::string_view, 8> goal_names{
    "stand-by", "voter", "invited", "demoted", "dead", "retiring", "replaced", "retired"};

}  // namespace

std::string format_plans(const MemberPlans& plans) {
    std::string lines;
    for (const auto& [id, plan] : plans) {
        const auto goal = goal_names.at(static_cast<std::size_t>(plan.goal));
        lines += fmt::format("#plan {:016x} {}", number(id), goal);
        lines += plan.address.empty() ? "\n" : " " + plan.address + "\n";
    }
    return lines;
}

MemberPlans parse_plans(std::string_view lines) {
    MemberPlans plans;
    std::istringstream all{std::string(lines)};
    for (std::string line; std::getline(all, line);) {
        if (!line.starts_with("#plan ")) continue;
        std::istringstream words(line.substr(line.find(' ')));
        std::uint64_t id = 0;
        std::string goal;
        std::string address;
        words >> std::hex >> id >> goal >> address;
        const auto* const name = std::find(goal_names.begin(), goal_names.end(), goal);
        if (id == 0 || name == goal_names.end()) continue;
        plans[MemberId{id}] = {static_cast<MemberPlan::Goal>(name - goal_names.begin()), address};
    }
    return plans;
}

}  // namespace coord
