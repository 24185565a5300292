#include "agent/base/model/ages.hpp"

#include "tests/support/now_at.hpp"

#include <gtest/gtest.h>

#include <chrono>
#include <cstdint>
#include <limits>

namespace agent {
namespace {

using std::chrono_literals::operator""s;
using support::now_at;
using support::one_day;

TEST(Ages, only_the_first_sight_of_a_stamp_depends_on_the_time_of_day) {
    Ages ages;
    EXPECT_EQ(ages.note(1000, now_at(4000)), 3s);
    EXPECT_EQ(ages.note(1000, now_at(5000, one_day)), 4s);
    EXPECT_EQ(ages.note(1000, now_at(6000, -one_day)), 5s);
}

TEST(Ages, news_and_stamps_from_the_future_begin_now) {
    Ages ages;
    EXPECT_EQ(ages.note(1000, now_at(4000), true), 0s);
    EXPECT_EQ(ages.note(std::numeric_limits<std::int64_t>::max(), now_at(4000)), 0s);
    EXPECT_EQ(ages.note(std::numeric_limits<std::int64_t>::min(), now_at(4000)),
              std::chrono::years(10));
}

TEST(Ages, a_stamp_is_forgotten_after_a_round_without_it) {
    Ages ages;
    ages.note(1000, now_at(1000));
    ages.note(2000, now_at(2000));
    ages.forget_unused();
    ages.note(1000, now_at(3000));
    ages.forget_unused();

    EXPECT_EQ(ages.note(1000, now_at(3000, one_day)), 2s);
    EXPECT_EQ(ages.note(2000, now_at(3000, one_day)), one_day + 1s);
}

}  // namespace
}  // namespace agent
