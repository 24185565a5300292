#include "modules/fleet/jobs/task_reporter.hpp"

#include "tests/modules/fleet/jobs/job_rig.hpp"
#include "tests/support/faulty_link.hpp"

#include <gtest/gtest.h>

namespace agent::jobs {
namespace {

using TaskReporterTest = JobRig;

TEST_F(TaskReporterTest, of_two_agents_with_one_name_only_one_claims) {
    const auto stat = create(task_path("a", 1), encode(given));

    EXPECT_TRUE(run(std::make_shared<TaskReporter>(client, "a", 1, given)->claim(stat)));
    EXPECT_FALSE(run(std::make_shared<TaskReporter>(client, "a", 1, given)->claim(stat)));
}

TEST_F(TaskReporterTest, a_claim_whose_reply_was_lost_still_counts) {
    const auto stat = create(task_path("a", 1), encode(given));
    coord::FaultyLink link(io, core.port());
    auto& host = connect(link.address());
    ASSERT_TRUE(run(host.exists("/")));
    const auto claimed = std::make_shared<TaskReporter>(host, "a", 1, given);
    link.cut_after(1);

    EXPECT_TRUE(run(claimed->claim(stat)));

    EXPECT_EQ(link.accepted(), 2U);
    EXPECT_EQ(run(client.exists(task_path("a", 1))).value().version, 1);
}

TEST_F(TaskReporterTest, a_task_that_was_given_long_ago_is_stale) {
    auto stat = create(task_path("a", 1), encode(given));
    stat.mtime -= 601'000;
    const auto claimed = std::make_shared<TaskReporter>(client, "a", 1, given);

    ASSERT_TRUE(run(claimed->claim(stat)));

    EXPECT_TRUE(claimed->is_stale());
}

TEST_F(TaskReporterTest, a_late_result_replaces_the_verdict_of_the_master) {
    const auto claimed = std::make_shared<TaskReporter>(client, "a", 1, given);
    ASSERT_TRUE(run(claimed->claim(create(task_path("a", 1), encode(given)))));
    auto verdict = task_of("a");
    verdict.state = TaskState::unknown;
    verdict.is_cancelled = true;
    put(task_path("a", 1), encode(verdict));

    claimed->task.state = TaskState::done;
    EXPECT_TRUE(run(claimed->commit()));

    EXPECT_EQ(task_of("a").state, TaskState::done);
    EXPECT_TRUE(task_of("a").is_cancelled);
    EXPECT_FALSE(is_unfinished(task_of("a")));
}

TEST_F(TaskReporterTest, a_report_never_replaces_the_next_step) {
    const auto claimed = std::make_shared<TaskReporter>(client, "a", 1, given);
    ASSERT_TRUE(run(claimed->claim(create(task_path("a", 1), encode(given)))));
    auto next = given;
    next.step = "activate";
    put(task_path("a", 1), encode(next));

    claimed->task.output = "late";

    EXPECT_FALSE(run(claimed->commit()));
    EXPECT_EQ(task_of("a"), next);
}

}  // namespace
}  // namespace agent::jobs
