#include "agent/cluster/rights/denials.hpp"

#include <gtest/gtest.h>

namespace agent::rights {
namespace {

TEST(Denials, the_same_line_is_news_once_and_each_denial_counts) {
    Denials denials("denied_total", "Denied.");

    EXPECT_TRUE(denials.is_news("user eve wants a"));
    EXPECT_FALSE(denials.is_news("user eve wants a"));
    EXPECT_TRUE(denials.is_news("user eve wants b"));
    denials.count(true);
    denials.count(true);
    denials.count(false);

    std::map<std::string, double> counted;
    for (const auto& metric : denials.metrics()) counted[metric.labels.at(0).second] = metric.value;
    EXPECT_EQ(counted["refused"], 2);
    EXPECT_EQ(counted["allowed"], 1);
}

TEST(Denials, whoever_invents_lines_does_not_fill_the_memory) {
    Denials denials("denied_total", "Denied.");
    for (int i = 0; i < 1000; ++i) EXPECT_TRUE(denials.is_news(std::to_string(i)));

    EXPECT_FALSE(denials.is_news("one more"));
}

}  // namespace
}  // namespace agent::rights
