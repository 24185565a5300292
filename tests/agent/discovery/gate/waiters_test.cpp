#include "agent/discovery/gate/waiters.hpp"

#include <gtest/gtest.h>

namespace agent::gate {
namespace {

struct GateWaiters : testing::Test {
    // Asks once a second.
    void wait(int seconds) {
        for (int i = 0; i < seconds; ++i) {
            now += std::chrono::seconds(1);
            waiters.note({.holder = "job 7"}, {Answer::wait, "web is needed"}, now);
        }
    }

    Waiters waiters;
    Waiters::Time now;
};

TEST_F(GateWaiters, shows_a_wait_and_then_its_reason_once_they_have_lasted) {
    wait(1);
    EXPECT_TRUE(waiters.problems(now).empty());

    wait(2);
    ASSERT_EQ(waiters.problems(now).size(), 1U);
    EXPECT_FALSE(waiters.problems(now).front().text.ends_with("web is needed"));

    wait(3);
    EXPECT_TRUE(waiters.problems(now).front().text.ends_with("web is needed"));
    EXPECT_EQ(waiters.problems(now).front().severity, Severity::notice);
}

TEST_F(GateWaiters, a_failure_is_a_problem_of_its_service_while_its_holder_says_so) {
    const Permit permit{.holder = "job 7", .instances = {{"web", "web-1"}}};
    waiters.note_failure(permit, "too late", now);
    EXPECT_EQ(waiters.problems(now).at(0).service, "web");
    EXPECT_EQ(waiters.problems(now + std::chrono::seconds(10)).at(0).severity, Severity::problem);
    EXPECT_TRUE(waiters.problems(now + std::chrono::seconds(16)).empty());

    wait(3);
    EXPECT_EQ(waiters.problems(now).at(0).severity, Severity::notice);

    waiters.note_failure(permit, "too late", now);
    waiters.forget("job 7");
    EXPECT_TRUE(waiters.problems(now).empty());
}

TEST_F(GateWaiters, forgets_who_goes_or_stops_asking) {
    wait(3);
    EXPECT_TRUE(waiters.problems(now + std::chrono::seconds(4)).empty());

    waiters.note({.holder = "job 7"}, {}, now);
    EXPECT_TRUE(waiters.problems(now).empty());
}

}  // namespace
}  // namespace agent::gate
