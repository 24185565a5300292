#include "agent/base/model/check.hpp"

#include "agent/base/model/fields.hpp"

#include <gtest/gtest.h>

#include <set>

namespace agent {
namespace {

// A new kind needs a name, and a field that says what to check.
TEST(CheckKinds, each_has_a_name_and_a_field) {
    std::set<CheckKind> kinds;
    each_field<CheckDefinition>([&](const auto& field) {
        if (field.rule.missing.empty()) return;
        kinds.insert(field.rule.kind.value());
    });

    kinds.insert(CheckKind::container);  // Only the agent makes these.
    ASSERT_EQ(kinds.size(), check_kind_names.size());
    for (const auto kind : kinds) EXPECT_EQ(parse_check_kind(format(kind)), kind);
}

TEST(Health, is_spelt_as_consul_does) {
    EXPECT_EQ(format(Health::warning), "warning");
    EXPECT_EQ(parse_health("critical"), Health::critical);
    EXPECT_EQ(parse_health("Critical"), std::nullopt);
    EXPECT_EQ(format(CheckKind::script), "script");
    EXPECT_EQ(parse_check_kind("tcp"), CheckKind::tcp);
    EXPECT_EQ(parse_check_kind("smtp"), std::nullopt);
}

}  // namespace
}  // namespace agent
