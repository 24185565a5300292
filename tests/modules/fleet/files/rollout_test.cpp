#include "modules/fleet/files/rollout.hpp"

#include <gtest/gtest.h>

namespace agent::files {
namespace {

using jobs::JobState;
using jobs::TaskState;

const Label one{1, "a"};
const Label two{2, "b"};

TEST(FilesRollout, a_host_that_has_missed_a_push_takes_it_before_it_serves) {
    const Decision decision{two};

    EXPECT_EQ(plan_catch_up(decision, "h", InstalledVersion{one}, false), (CatchUp{two, true}));
    EXPECT_EQ(plan_catch_up(decision, "h", InstalledVersion{{2, "of another cluster"}}, true),
              (CatchUp{two, true}));
    EXPECT_EQ(plan_catch_up(decision, "h", InstalledVersion{two}, true), CatchUp());
    EXPECT_EQ(plan_catch_up(decision, "h", std::nullopt, true), (CatchUp{{}, true}));
    EXPECT_EQ(plan_catch_up(decision, "h", std::nullopt, false), CatchUp());
}

TEST(FilesRollout, a_rolling_version_is_taken_only_in_a_task) {
    const Decision decision{.common = one, .rolling = two};

    EXPECT_EQ(plan_catch_up(decision, "h", InstalledVersion{one}, true), CatchUp());
    EXPECT_EQ(plan_catch_up(decision, "h", InstalledVersion{two}, true), CatchUp());
}

TEST(FilesRollout, hosts_leave_a_withdrawn_version_while_they_serve) {
    EXPECT_EQ(plan_catch_up({.common = one, .withdrawn = {two}}, "h", InstalledVersion{two}, false),
              CatchUp{one});
    EXPECT_EQ(plan_catch_up({.withdrawn = {one}}, "h", InstalledVersion{one}, false),
              CatchUp{Label()});
}

TEST(FilesRollout, without_a_decision_a_host_keeps_what_it_has) {
    EXPECT_EQ(plan_catch_up({}, "h", InstalledVersion{two}, true), CatchUp());
}

TEST(FilesRollout, a_missed_reload_and_a_new_path_are_made_up_for) {
    EXPECT_EQ(
        plan_catch_up({one}, "h", InstalledVersion{.label = one, .is_approved = false}, false),
        CatchUp{one});
    EXPECT_EQ(
        plan_catch_up({one}, "h", InstalledVersion{.label = one, .is_complete = false}, false),
        CatchUp{one});
}

class FilesPush : public testing::Test {
protected:
    // Returns the outcome if the hosts a and b end their tasks like this.
    Outcome push(const Label& label, const char* step, TaskState of_b, const std::string& on = {}) {
        unneeded = add_push(history, decision, {.label = label, .on = on});
        auto job = make_job("web", history, decision, false);
        EXPECT_EQ(label_in(job.params), label);
        job.hosts = {"b", "a"};
        job.away = {"c"};
        job.state = of_b == TaskState::done ? JobState::done : JobState::failed;
        if (step == activate_step) decision = *decode_decision(job.decision.at(0).data).value;
        conclude(history,
                 decision,
                 job,
                 {{"a", {.step = step, .state = TaskState::done}},
                  {"b", {.step = step, .state = of_b, .why = "cause"}}});
        EXPECT_FALSE(decision.rolling);
        return history.pushes.back().outcome;
    }

    History history;
    Decision decision;
    std::vector<Label> unneeded;
};

TEST_F(FilesPush, one_no_decides_nothing) {
    EXPECT_EQ(push(one, stage_step, TaskState::refused), Outcome::refused);
    EXPECT_EQ(history.pushes.back().why, "b: cause");
    EXPECT_EQ(decision, Decision());
}

TEST_F(FilesPush, a_failed_or_skipped_activation_withdraws_the_version) {
    ASSERT_EQ(push(one, activate_step, TaskState::done), Outcome::activated);

    EXPECT_EQ(push(two, activate_step, TaskState::failed), Outcome::withdrawn);
    EXPECT_EQ(push(two, activate_step, TaskState::skipped), Outcome::withdrawn);

    EXPECT_EQ(decision, (Decision{.common = one, .withdrawn = {two}}));
}

TEST_F(FilesPush, a_host_that_falls_silent_after_its_vote_does_not_stop_it) {
    EXPECT_EQ(push(one, activate_step, TaskState::unknown), Outcome::activated);
    EXPECT_EQ(decision, Decision{one});
}

TEST_F(FilesPush, chosen_hosts_have_their_own_version_until_a_push_to_all) {
    push(one, activate_step, TaskState::done);

    push(two, activate_step, TaskState::done, "zone=x");
    for (const auto* host : {"a", "b", "c"}) EXPECT_EQ(decided_for(decision, host), two);
    EXPECT_EQ(decided_for(decision, "d"), one);
    EXPECT_EQ(find_earlier(history), one);

    push(one, activate_step, TaskState::done);
    EXPECT_EQ(decision, Decision{one});
}

TEST_F(FilesPush, refused_pushes_do_not_crowd_out_the_way_back) {
    push(one, activate_step, TaskState::done);
    push(two, activate_step, TaskState::done);

    for (std::size_t i = 0; i < 2 * pushes_max; ++i)
        push(label_for(history, std::to_string(i)), stage_step, TaskState::refused);

    EXPECT_EQ(history.pushes.size(), pushes_max);
    EXPECT_EQ(history.kept.size(), pushes_max);
    EXPECT_EQ(unneeded.size(), 1U);
    EXPECT_EQ(find_earlier(history), one);
    EXPECT_EQ(label_for(history, one.digest), one) << "the same files are the same version";
    EXPECT_EQ(label_for(history, "new").number, 2 * pushes_max + 3);
}

}  // namespace
}  // namespace agent::files
