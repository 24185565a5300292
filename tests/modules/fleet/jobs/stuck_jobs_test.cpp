#include "modules/fleet/jobs/stuck_jobs.hpp"

#include <gtest/gtest.h>

namespace agent::jobs {
namespace {

constexpr std::int64_t long_after_ms = 600'000;

auto long_after() { return std::chrono::steady_clock::now() + std::chrono::minutes(10); }

// The first of two hosts has a task.
void put_restart(JobIndex& index, Number number, JobState state, TaskState first) {
    const Job job{.id = "id",
                  .kind = "command",
                  .name = "restart",
                  .steps = {"run"},
                  .hosts = {"a", "b"},
                  .state = state};
    const HostTask task{
        .job = "id", .kind = "command", .name = "restart", .step = "run", .state = first};
    ASSERT_FALSE(index.put({job_path(number), encode(job), {}}).failed());
    ASSERT_FALSE(index.put({task_path("a", number), encode(task), {}}).failed());
}

TEST(StuckJobs, a_job_is_stuck_if_no_host_has_worked_for_it_for_long) {
    JobIndex index;
    put_restart(index, 1, JobState::running, TaskState::running);
    EXPECT_TRUE(find_stuck_jobs(index, long_after(), long_after_ms).empty());

    put_restart(index, 1, JobState::running, TaskState::done);

    EXPECT_TRUE(find_stuck_jobs(index, index.find(1)->seen_at, 86'400'000).empty());
    EXPECT_EQ(find_stuck_jobs(index, long_after(), -86'400'000).at(0).severity, Severity::problem);
}

TEST(StuckJobs, one_that_has_stopped_halfway_is_a_notice_until_it_is_ordered_again) {
    JobIndex index;
    put_restart(index, 1, JobState::failed, TaskState::unknown);
    EXPECT_EQ(find_stuck_jobs(index, long_after(), long_after_ms).at(0).severity, Severity::notice);

    put_restart(index, 2, JobState::running, TaskState::running);

    EXPECT_TRUE(find_stuck_jobs(index, long_after(), long_after_ms).empty());
}

}  // namespace
}  // namespace agent::jobs
