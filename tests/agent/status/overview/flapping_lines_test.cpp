#include "agent/status/overview/flapping_lines.hpp"

#include "agent/base/model/check.hpp"
#include "agent/base/model/problem.hpp"
#include "agent/status/overview/overview.hpp"
#include "agent/status/overview/service_sum.hpp"
#include "tests/support/publications.hpp"

#include <gtest/gtest.h>

#include <cstddef>
#include <string>
#include <vector>

namespace agent::overview {
namespace {

// web-1 on host1 flaps. Returns the lines that remain.
std::vector<Line>
merge_web(const std::vector<Health>& healths, Level level, std::size_t expected = 0) {
    std::vector<support::Instance> instances;
    for (const auto health : healths)
        instances.push_back({.node = support::make_node("host1", "10.0.0.1"), .health = health});
    const auto web = healths.empty() ? nullptr : support::make_service("web", instances);
    std::vector<Line> wrong{
        {.name = "Web", .level = level, .expected = expected},
        {.name = "web", .host = "host1", .problem = is_flapping, .about = "web-1"}};
    merge_flapping(wrong, [&](const std::string&) { return web.get(); });
    return wrong;
}

TEST(MergeFlapping, one_line_stands_for_the_failures_of_a_flapping_instance) {
    const auto lines = merge_web({Health::critical, Health::passing}, Level::trouble, 2);

    ASSERT_EQ(lines.size(), 1U);
    EXPECT_EQ(lines[0].problem, is_flapping);
}

TEST(MergeFlapping, that_line_says_that_the_service_is_down) {
    const auto lines = merge_web({}, Level::down, 1);

    ASSERT_EQ(lines.size(), 1U);
    EXPECT_EQ(lines[0].level, Level::down);
}

TEST(MergeFlapping, hides_no_other_instance_that_is_ill_or_lacking) {
    EXPECT_EQ(merge_web({Health::critical, Health::critical}, Level::down).size(), 2U);
    EXPECT_EQ(merge_web({Health::critical, Health::passing}, Level::trouble, 3).size(), 2U);
}

}  // namespace
}  // namespace agent::overview
