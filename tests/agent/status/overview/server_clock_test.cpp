#include "agent/status/overview/server_clock.hpp"

#include "agent/base/model/problem.hpp"
#include "tests/support/set_clocks.hpp"

#include <gtest/gtest.h>

#include <chrono>
#include <cstdint>

namespace agent::overview {
namespace {

struct ServerClockTest : testing::Test {
    static constexpr std::int64_t step_ms = 90'000;

    void step() { clocks.error += std::chrono::milliseconds(step_ms); }
    [[nodiscard]] bool follows() const { return clock.now_ms() == clocks.wall_ms(); }

    SetClocks clocks;
    ServerClock clock{clocks};
};

TEST_F(ServerClockTest, follows_small_corrections_however_many) {
    for (int i = 0; i < 10; ++i) {
        clocks.error -= std::chrono::seconds(1);
        EXPECT_EQ(clock.look(), 0);
    }

    EXPECT_TRUE(follows());
}

TEST_F(ServerClockTest, follows_a_step_once_most_hosts_have_taken_it) {
    step();
    EXPECT_EQ(clock.now_ms(), SetClocks::noon_ms) << "before it has looked";
    clock.judge({-step_ms, -step_ms}, 2);
    EXPECT_EQ(clock.look(), step_ms);

    clock.judge({400, -step_ms}, 2);

    EXPECT_TRUE(follows());
    EXPECT_TRUE(clock.problems().empty());
}

TEST_F(ServerClockTest, keeps_its_time_as_long_as_most_hosts_contradict_the_step) {
    step();

    for (int i = 0; i < 3; ++i) {
        clocks.running += ServerClock::undecided_for;
        clock.judge({-step_ms, -step_ms}, 2);
    }

    EXPECT_EQ(clock.now_ms(), clocks.wall_ms() - step_ms);
    EXPECT_TRUE(clock.problems().empty()) << "its agent sees the difference, like any other";
}

TEST_F(ServerClockTest, follows_at_once_on_a_single_host) {
    step();

    clock.judge({}, 0);

    EXPECT_TRUE(follows());
}

TEST_F(ServerClockTest, follows_late_after_a_tie_or_without_answers) {
    step();
    clock.judge({-step_ms}, 1);
    clock.judge({}, 1);
    EXPECT_FALSE(follows());

    clocks.running += ServerClock::undecided_for;
    clock.judge({}, 1);

    EXPECT_TRUE(follows());
}

TEST_F(ServerClockTest, reports_a_clock_that_was_always_wrong_but_takes_no_time_from_others) {
    clock.judge({step_ms}, 1);
    EXPECT_TRUE(clock.problems().empty()) << "either of two may be wrong";

    clock.judge({step_ms, step_ms}, 2);

    ASSERT_EQ(clock.problems().size(), 1U);
    EXPECT_EQ(clock.problems().front().name, clock_is_wrong);
    EXPECT_TRUE(follows());
    step();
    clock.judge({0, 0}, 2);
    EXPECT_TRUE(follows()) << "the operator has set it";
    EXPECT_TRUE(clock.problems().empty());
}

}  // namespace
}  // namespace agent::overview
