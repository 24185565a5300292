#include "agent/base/model/pattern_groups.hpp"

#include <gtest/gtest.h>

namespace agent {
namespace {

using Groups = std::vector<std::string>;

TEST(PatternGroups, are_the_whole_match_and_each_group) {
    EXPECT_EQ(match_groups("^(\\w+)-(\\d+)?", "web-x"), (Groups{"web-", "web", ""}));
    EXPECT_EQ(match_groups("b", "abc"), Groups{"b"});
    EXPECT_EQ(match_groups("x", "abc"), Groups());
    EXPECT_EQ(match_groups("(", "("), Groups());
}

}  // namespace
}  // namespace agent
