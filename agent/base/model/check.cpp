#include "agent/base/model/check.hpp"

#include <algorithm>
#include <array>
#include <tuple>
#include <type_traits>

namespace agent {

namespace {

constexpr std::array<std::string_view, 3> health_names{"passing", "warning", "critical"};

}  // namespace

std::string_view format(Health health) { return health_names[static_cast<std::size_t>(health)]; }

std::optional<Health> parse_health(std::string_view text) {
    const auto* const found = std::find(health_names.begin(), health_names.end(), text);
    if (found == health_names.end()) return std::nullopt;
    return static_cast<Health>(found - health_names.begin());
}

std::string_view format(CheckKind kind) { return check_kind_names[static_cast<std::size_t>(kind)]; }

std::optional<CheckKind> parse_check_kind(std::string_view text) {
    const auto* const found = std::find(check_kind_names.begin(), check_kind_names.end(), text);
    if (found == check_kind_names.end()) return std::nullopt;
    return static_cast<CheckKind>(found - check_kind_names.begin());
}

CheckKind kind_of(const CheckDefinition& check) {
    auto kind = CheckKind::ttl;
    const auto note = [&](const auto& field) {
        const auto& value = check.*field.member;
        const bool is_given = value != std::remove_cvref_t<decltype(value)>{};
        if (kind == CheckKind::ttl && is_given && !field.rule.missing.empty())
            kind = field.rule.kind.value_or(kind);
    };
    std::apply([&](const auto&... field) { (note(field), ...); }, fields_of(&check));
    return kind;
}

}  // namespace agent
