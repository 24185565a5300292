#include "agent/discovery/failover/rule_faults.hpp"

#include "tests/support/whole_views.hpp"

#include <gtest/gtest.h>

namespace agent::failover {
namespace {

TEST(RuleFaults, takes_names_and_patterns_with_a_star_at_the_end) {
    EXPECT_FALSE(check_services({"web", "api-*", "*", "a/b c"}).failed());
    for (const auto* wrong : {"", "a*b", "**", "*web", "consul", "a\nb", "\xff"})
        EXPECT_TRUE(check_services({"web", wrong}).failed()) << wrong;
}

TEST(RuleFaults, refuses_none_too_many_and_repeated_services) {
    EXPECT_TRUE(check_services({}).failed());
    EXPECT_TRUE(check_services({"web", "db", "web"}).failed());
    EXPECT_TRUE(check_services({std::string(pattern_bytes_max + 1, 'x')}).failed());
    std::vector<std::string> many;
    while (many.size() <= services_at_once_max) many.push_back(std::to_string(many.size()));
    EXPECT_TRUE(check_services(many).failed());
}

TEST(RuleFaults, takes_each_known_site_once) {
    const auto known = support::ThreeSites().sites;
    EXPECT_FALSE(check_order({}, known).failed());
    EXPECT_FALSE(check_order({"west", "east"}, known).failed());
    for (const auto* wrong : {"west", "south", "any", ""})
        EXPECT_TRUE(check_order({"west", wrong}, known).failed()) << wrong;
}

}  // namespace
}  // namespace agent::failover
