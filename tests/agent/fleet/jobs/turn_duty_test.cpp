#include "agent/fleet/jobs/turn_duty.hpp"

#include "tests/agent/fleet/jobs/order_rig.hpp"
#include "tests/support/faulty_link.hpp"

#include <gtest/gtest.h>

namespace agent::jobs {
namespace {

using TurnDutyTest = OrderRig;

TEST_F(TurnDutyTest, of_two_agents_with_one_name_only_one_claims) {
    const auto stat = create(turn_path("a", 1), encode(given));

    EXPECT_TRUE(run(std::make_shared<TurnDuty>(client, "a", 1, given)->claim(stat)));
    EXPECT_FALSE(run(std::make_shared<TurnDuty>(client, "a", 1, given)->claim(stat)));
}

TEST_F(TurnDutyTest, a_claim_whose_reply_was_lost_still_counts) {
    const auto stat = create(turn_path("a", 1), encode(given));
    coord::FaultyLink link(io, core.port());
    auto& host = connect(link.address());
    ASSERT_TRUE(run(host.exists("/")));
    const auto duty = std::make_shared<TurnDuty>(host, "a", 1, given);
    link.cut_after(1);

    EXPECT_TRUE(run(duty->claim(stat)));

    EXPECT_EQ(link.accepted(), 2U);
    EXPECT_EQ(run(client.exists(turn_path("a", 1))).value().version, 1);
}

TEST_F(TurnDutyTest, a_turn_that_was_given_long_ago_is_stale) {
    auto stat = create(turn_path("a", 1), encode(given));
    stat.mtime -= 601'000;
    const auto duty = std::make_shared<TurnDuty>(client, "a", 1, given);

    ASSERT_TRUE(run(duty->claim(stat)));

    EXPECT_TRUE(duty->is_stale());
}

TEST_F(TurnDutyTest, a_late_result_replaces_the_verdict_of_the_master) {
    const auto duty = std::make_shared<TurnDuty>(client, "a", 1, given);
    ASSERT_TRUE(run(duty->claim(create(turn_path("a", 1), encode(given)))));
    auto verdict = turn_of("a");
    verdict.state = TurnState::unknown;
    verdict.is_cancelled = true;
    put(turn_path("a", 1), encode(verdict));

    duty->turn.state = TurnState::done;
    EXPECT_TRUE(run(duty->commit()));

    EXPECT_EQ(turn_of("a").state, TurnState::done);
    EXPECT_TRUE(turn_of("a").is_cancelled);
    EXPECT_FALSE(is_unfinished(turn_of("a")));
}

TEST_F(TurnDutyTest, a_report_never_replaces_the_next_step) {
    const auto duty = std::make_shared<TurnDuty>(client, "a", 1, given);
    ASSERT_TRUE(run(duty->claim(create(turn_path("a", 1), encode(given)))));
    auto next = given;
    next.step = "activate";
    put(turn_path("a", 1), encode(next));

    duty->turn.output = "late";

    EXPECT_FALSE(run(duty->commit()));
    EXPECT_EQ(turn_of("a"), next);
}

}  // namespace
}  // namespace agent::jobs
