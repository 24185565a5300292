#include "coord/server/member_plans.hpp"

#include <gtest/gtest.h>

namespace coord {
namespace {

TEST(MemberPlans, are_comments_that_can_be_read_back) {
    const MemberPlans plans{{MemberId{0xa7}, {MemberPlan::Goal::voter, "[::1]:2888"}},
                            {MemberId{~0ULL}, {MemberPlan::Goal::demoted}}};

    const auto lines = format_plans(plans);

    EXPECT_EQ(lines, "#plan 00000000000000a7 voter [::1]:2888\n#plan ffffffffffffffff demoted\n");
    EXPECT_EQ(parse_plans(lines + "server.1=10.0.0.1:2888:2888:participant\nversion=0"), plans);
}

TEST(MemberPlans, other_lines_are_skipped) {
    EXPECT_TRUE(parse_plans("#plan \n#plan 0 voter\n#plan x voter\n#plan 7 king\n7 voter").empty());
}

}  // namespace
}  // namespace coord
