#include "agent/discovery/failover/rule_faults.hpp"

#include "tests/support/whole_views.hpp"

#include <gtest/gtest.h>

namespace agent::failover {
namespace {

TEST(RuleFaults, takes_names_and_patterns_with_a_star_at_the_end) {
    EXPECT_EQ(find_services_fault({"web", "api-*", "*", "a/b c"}), "");
    for (const auto* wrong : {"", "a*b", "**", "*web", "consul", "a\nb", "\xff"})
        EXPECT_NE(find_services_fault({"web", wrong}), "") << wrong;
}

TEST(RuleFaults, refuses_none_too_many_and_repeated_services) {
    EXPECT_NE(find_services_fault({}), "");
    EXPECT_NE(find_services_fault({"web", "db", "web"}), "");
    EXPECT_NE(find_services_fault({std::string(pattern_bytes_max + 1, 'x')}), "");
    std::vector<std::string> many;
    while (many.size() <= services_at_once_max) many.push_back(std::to_string(many.size()));
    EXPECT_NE(find_services_fault(many), "");
}

TEST(RuleFaults, takes_each_known_site_once) {
    const auto known = support::ThreeSites().sites;
    EXPECT_EQ(find_order_fault({}, known), "");
    EXPECT_EQ(find_order_fault({"west", "east"}, known), "");
    for (const auto* wrong : {"west", "south", "any", ""})
        EXPECT_NE(find_order_fault({"west", wrong}, known), "") << wrong;
}

}  // namespace
}  // namespace agent::failover
