#include "modules/fleet/shares/failing_parts.hpp"

#include <gtest/gtest.h>

namespace agent::shares {
namespace {

FailingParts::Time at_second(int seconds) {
    return FailingParts::Time(std::chrono::seconds(seconds));
}

std::size_t count_failing(const FailingParts& parts, int second, bool is_alive = true) {
    return parts.problems(at_second(second), [=](int) { return is_alive; }).size();
}

TEST(FailingParts, a_part_counts_from_its_third_failure_until_the_next_is_overdue) {
    FailingParts parts;
    parts.failed("share/index/1", 7, at_second(0));
    parts.failed("share/index/1", 7, at_second(1));
    EXPECT_EQ(count_failing(parts, 1), 0U);

    parts.failed("share/index/1", 7, at_second(3));

    EXPECT_EQ(count_failing(parts, 8), 1U);
    EXPECT_EQ(count_failing(parts, 8, false), 0U);
    EXPECT_EQ(count_failing(parts, 13), 0U);
    parts.ended("share/index/1");
    EXPECT_EQ(count_failing(parts, 8), 0U);
}

TEST(FailingParts, each_share_is_one_problem_and_other_progress_is_none) {
    FailingParts parts;

    for (const auto* name : {"share/a/1", "share/a/2", "share/b/1", "lock/backup"})
        for (int second = 0; second < 3; ++second) parts.failed(name, 7, at_second(second));

    EXPECT_EQ(count_failing(parts, 3), 2U);
}

}  // namespace
}  // namespace agent::shares
