#include "agent/cli/moment.hpp"

#include <gtest/gtest.h>

#include <cstdlib>
#include <ctime>

namespace agent::cli {
namespace {

constexpr std::int64_t minute = 60'000;
constexpr std::int64_t day = 86'400'000;

class Moment : public testing::Test {
protected:
    Moment() {
        ::setenv("TZ", "UTC", 1);
        ::tzset();
    }

    const std::int64_t midnight = 20'446 * day;  // 2025-12-24
    const std::int64_t now = midnight + std::int64_t{14} * 60 * minute;
};

TEST_F(Moment, is_printed_with_the_date_on_other_days) {
    EXPECT_EQ(format_moment(now + 5000, now), "14:00:05");
    EXPECT_EQ(format_moment(now - day, now), "2025-12-23 14:00:00");
}

}  // namespace
}  // namespace agent::cli
