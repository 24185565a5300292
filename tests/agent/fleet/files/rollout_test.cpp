#include "agent/fleet/files/rollout.hpp"

#include <gtest/gtest.h>

namespace agent::files {
namespace {

using jobs::OrderState;
using jobs::TurnState;

const Label one{1, "a"};
const Label two{2, "b"};

TEST(FilesRollout, a_host_that_has_missed_a_push_takes_it_before_it_serves) {
    const Decision decision{two};

    EXPECT_EQ(steer(decision, "h", Holding{one}, false), (Course{two, true}));
    EXPECT_EQ(steer(decision, "h", Holding{{2, "of another cluster"}}, true), (Course{two, true}));
    EXPECT_EQ(steer(decision, "h", Holding{two}, true), Course());
    EXPECT_EQ(steer(decision, "h", std::nullopt, true), (Course{{}, true}));
    EXPECT_EQ(steer(decision, "h", std::nullopt, false), Course());
}

TEST(FilesRollout, a_rolling_version_is_taken_only_in_a_turn) {
    const Decision decision{.common = one, .rolling = two};

    EXPECT_EQ(steer(decision, "h", Holding{one}, true), Course());
    EXPECT_EQ(steer(decision, "h", Holding{two}, true), Course());
}

TEST(FilesRollout, hosts_leave_a_withdrawn_version_while_they_serve) {
    EXPECT_EQ(steer({.common = one, .withdrawn = {two}}, "h", Holding{two}, false), Course{one});
    EXPECT_EQ(steer({.withdrawn = {one}}, "h", Holding{one}, false), Course{Label()});
}

TEST(FilesRollout, without_a_decision_a_host_keeps_what_it_has) {
    EXPECT_EQ(steer({}, "h", Holding{two}, true), Course());
}

TEST(FilesRollout, a_missed_reload_and_a_new_path_are_made_up_for) {
    EXPECT_EQ(steer({one}, "h", Holding{.label = one, .is_approved = false}, false), Course{one});
    EXPECT_EQ(steer({one}, "h", Holding{.label = one, .is_complete = false}, false), Course{one});
}

class FilesPush : public testing::Test {
protected:
    // Returns the outcome if the hosts a and b end their turns like this.
    Outcome push(const Label& label, const char* step, TurnState of_b, const std::string& on = {}) {
        unneeded = add_push(history, decision, {.label = label, .on = on});
        auto order = make_order("web", history, decision, false);
        EXPECT_EQ(label_in(order.params), label);
        order.hosts = {"b", "a"};
        order.away = {"c"};
        order.state = of_b == TurnState::done ? OrderState::done : OrderState::failed;
        if (step == activate_step) decision = *decode_decision(order.decision.at(0).data).value;
        conclude(history,
                 decision,
                 order,
                 {{"a", {.step = step, .state = TurnState::done}},
                  {"b", {.step = step, .state = of_b, .why = "cause"}}});
        EXPECT_FALSE(decision.rolling);
        return history.pushes.back().outcome;
    }

    History history;
    Decision decision;
    std::vector<Label> unneeded;
};

TEST_F(FilesPush, one_no_decides_nothing) {
    EXPECT_EQ(push(one, stage_step, TurnState::refused), Outcome::refused);
    EXPECT_EQ(history.pushes.back().why, "b: cause");
    EXPECT_EQ(decision, Decision());
}

TEST_F(FilesPush, a_failed_or_skipped_activation_withdraws_the_version) {
    ASSERT_EQ(push(one, activate_step, TurnState::done), Outcome::activated);

    EXPECT_EQ(push(two, activate_step, TurnState::failed), Outcome::withdrawn);
    EXPECT_EQ(push(two, activate_step, TurnState::skipped), Outcome::withdrawn);

    EXPECT_EQ(decision, (Decision{.common = one, .withdrawn = {two}}));
}

TEST_F(FilesPush, a_host_that_falls_silent_after_its_vote_does_not_stop_it) {
    EXPECT_EQ(push(one, activate_step, TurnState::unknown), Outcome::activated);
    EXPECT_EQ(decision, Decision{one});
}

TEST_F(FilesPush, chosen_hosts_have_their_own_version_until_a_push_to_all) {
    push(one, activate_step, TurnState::done);

    push(two, activate_step, TurnState::done, "zone=x");
    for (const auto* host : {"a", "b", "c"}) EXPECT_EQ(decided_for(decision, host), two);
    EXPECT_EQ(decided_for(decision, "d"), one);
    EXPECT_EQ(find_earlier(history), one);

    push(one, activate_step, TurnState::done);
    EXPECT_EQ(decision, Decision{one});
}

TEST_F(FilesPush, refused_pushes_do_not_crowd_out_the_way_back) {
    push(one, activate_step, TurnState::done);
    push(two, activate_step, TurnState::done);

    for (std::size_t i = 0; i < 2 * pushes_max; ++i)
        push(label_for(history, std::to_string(i)), stage_step, TurnState::refused);

    EXPECT_EQ(history.pushes.size(), pushes_max);
    EXPECT_EQ(history.kept.size(), pushes_max);
    EXPECT_EQ(unneeded.size(), 1U);
    EXPECT_EQ(find_earlier(history), one);
    EXPECT_EQ(label_for(history, one.digest), one) << "the same files are the same version";
    EXPECT_EQ(label_for(history, "new").number, 2 * pushes_max + 3);
}

}  // namespace
}  // namespace agent::files
