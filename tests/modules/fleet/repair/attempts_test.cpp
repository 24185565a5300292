#include "modules/fleet/repair/attempts.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <random>

namespace agent::repair {
namespace {

using std::chrono::seconds;

TEST(Attempts, the_pause_doubles_and_then_the_instance_cools_down) {
    Attempts attempts;
    std::vector<int> times;
    for (int second = 0; second < 1850; ++second) {
        const Time now{seconds(second)};
        if (attempts.ask(now, {}) != Allowance::granted) continue;
        attempts.add(now, false);
        times.push_back(second);
    }

    EXPECT_THAT(times, testing::ElementsAre(0, 10, 30, 1831, 1841));
}

TEST(Attempts, slow_attempts_that_never_help_run_out_too) {
    Attempts attempts;
    for (const int hour : {0, 1, 2}) attempts.add(Time(std::chrono::hours(hour)), false);

    EXPECT_EQ(attempts.ask(Time(std::chrono::hours(3)), {}), Allowance::spent);
}

TEST(Attempts, no_window_has_more_than_its_budget) {
    for (unsigned seed = 1; seed <= 200; ++seed) {
        std::mt19937 dice(seed);
        const RepairConfig budget{.attempts_max = 1 + seed % 5,
                                  .window = seconds(10 + dice() % 600),
                                  .pause = seconds(dice() % 20),
                                  .cool_down = seconds(dice() % 900)};
        Attempts attempts;
        std::vector<Time> made;
        for (Time now; made.size() < 30; now += seconds(dice() % 30)) {
            if (attempts.ask(now, budget) != Allowance::granted) continue;
            if (made.size() >= budget.attempts_max) {
                ASSERT_GE(now - made[made.size() - budget.attempts_max], budget.window) << seed;
            }
            attempts.add(now, dice() % 2 == 0);
            made.push_back(now);
        }
    }
}

}  // namespace
}  // namespace agent::repair
