#include "agent/discovery/gate/waiters.hpp"

#include <gtest/gtest.h>

namespace agent::gate {
namespace {

struct GateWaiters : testing::Test {
    // Asks once a second.
    void wait(int seconds, const std::string& holder = "job 7") {
        for (int i = 0; i < seconds; ++i) {
            now += std::chrono::seconds(1);
            waiters.note({.holder = holder}, {Answer::wait, "web is needed"}, now);
        }
    }

    Waiters waiters;
    Waiters::Time now;
};

TEST_F(GateWaiters, shows_a_wait_and_then_its_reason_once_they_have_lasted) {
    wait(1);
    EXPECT_TRUE(waiters.notices(now).empty());

    wait(2);
    ASSERT_EQ(waiters.notices(now).size(), 1U);
    EXPECT_FALSE(waiters.notices(now).front().text.ends_with("web is needed"));

    wait(3);
    EXPECT_TRUE(waiters.notices(now).front().text.ends_with("web is needed"));
    EXPECT_EQ(waiters.notices(now).front().severity, Severity::notice);
}

TEST_F(GateWaiters, forgets_who_goes_or_stops_asking) {
    wait(3);
    EXPECT_TRUE(waiters.notices(now + std::chrono::seconds(4)).empty());

    waiters.note({.holder = "job 7"}, {}, now);
    EXPECT_TRUE(waiters.notices(now).empty());
}

}  // namespace
}  // namespace agent::gate
