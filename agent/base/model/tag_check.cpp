// Tested by: tests/system/changing_tags_test.py
#include "agent/base/model/tag_check.hpp"

#include "agent/base/model/check.hpp"
#include "agent/base/model/service.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <string>
#include <string_view>
#include <vector>

namespace agent {
namespace {

// A znode has the verdict only in these words, which hosts of all releases compare.
constexpr std::string_view tag_is_given = "Has the tag";
constexpr std::string_view tag_is_withheld = "Lacks the tag";

}  // namespace

CheckStatus shown_status(const CheckDefinition& check, CheckStatus result) {
    if (check.tag.empty()) return result;
    const auto verdict = result.health == Health::passing ? tag_is_given : tag_is_withheld;
    const auto* const colon = result.output.empty() ? "" : ": ";
    return {Health::passing, fmt::format("{} {}{}{}", verdict, check.tag, colon, result.output)};
}

CheckStatus first_status(const CheckDefinition& check) {
    const auto health = check.initial_status.value_or(Health::critical);
    if (check.tag.empty() || health == Health::passing) return shown_status(check, {health, {}});
    return {Health::passing, {}};
}

bool would_flip(const Check& check, Health result) {
    if (check.definition.tag.empty()) return check.status.health != result;
    return (found_health(check) == Health::passing) != (result == Health::passing);
}

CheckStatus found_status(const Check& check) {
    CheckStatus found{found_health(check), check.status.output};
    if (check.definition.tag.empty()) return found;
    const auto verdict = shown_status(check.definition, {found.health, " "}).output;
    found.output.erase(0, verdict.size() - 1);
    return found;
}

Health found_health(const Check& check) {
    if (check.definition.tag.empty()) return check.status.health;
    return check.status.output.starts_with(tag_is_given) ? Health::passing : Health::critical;
}

bool gives_tag(const CheckStatus& status, std::string_view tag) {
    const std::string_view output = status.output;
    return output.substr(0, output.find(':')) == fmt::format("{} {}", tag_is_given, tag);
}

bool is_role(std::string_view tag) {
    const auto word = fold_case(tag);
    return word == "primary" || word == "master" || word == "leader";
}

void apply_tag_checks(const std::vector<Check>& checks, std::vector<std::string>& tags) {
    for (const auto& check : checks) {
        const auto tag = fold_case(check.definition.tag);
        if (tag.empty()) continue;
        std::erase_if(tags, [&](const std::string& one) { return fold_case(one) == tag; });
        const auto agrees = [&](const Check& other) {
            return fold_case(other.definition.tag) != tag || found_health(other) == Health::passing;
        };
        if (std::ranges::all_of(checks, agrees)) tags.push_back(check.definition.tag);
    }
}

}  // namespace agent
