#include "modules/fleet/jobs/job_index.hpp"

#include "tests/modules/fleet/jobs/model_tree.hpp"

#include <gtest/gtest.h>

namespace agent::jobs {
namespace {

TEST(JobIndexTest, tasks_may_be_read_before_their_job) {
    JobIndex index;

    std::ignore = index.put(
        {task_path("a", 1), encode(HostTask{.step = "run", .state = TaskState::done}), {}});
    EXPECT_EQ(index.find(1), nullptr);
    std::ignore = index.put({job_path(1), encode(job_for({"a", "b"})), {}});

    EXPECT_EQ(index.find(1)->state_of("a"), TaskState::done);
    EXPECT_EQ(index.find(1)->state_of("b"), TaskState::waiting);
}

TEST(JobIndexTest, a_report_that_makes_no_sense_is_an_unknown_result) {
    JobIndex index;
    std::ignore = index.put({job_path(1), encode(job_for({"a"})), {}});

    for (const auto* report : {"\xFF", R"({"state":"waiting"})", R"({"state":"fine"})"}) {
        EXPECT_TRUE(index.put({task_path("a", 1), report, {}}).failed());
        EXPECT_EQ(index.find(1)->state_of("a"), TaskState::unknown);
    }
}

TEST(JobIndexTest, progress_that_goes_without_a_result_is_lost_for_an_hour) {
    JobIndex index;
    std::ignore = index.put({"/roster/progress/import@a", "40 copying", {}});
    std::ignore = index.put({"/roster/progress/export", "100", {}});

    index.remove("/roster/progress/import@a", 5);
    index.remove("/roster/progress/export", 5);
    index.forget(3'599'999);

    EXPECT_EQ(index.progress().at({"import", "a"}).value,
              (Progress{ProgressState::lost, 40, "copying"}));
    EXPECT_EQ(index.progress().at({"export"}).value.state, ProgressState::done);
    index.forget(3'600'005);
    EXPECT_TRUE(index.progress().empty());
}

TEST(JobIndexTest, progress_has_a_limit) {
    JobIndex index;
    for (std::size_t i = 0; i <= progress_max; ++i)
        std::ignore = index.put({"/roster/progress/" + std::to_string(i), "1", {}});

    EXPECT_EQ(index.progress().size(), progress_max);
    EXPECT_FALSE(index.put({"/roster/progress/1", "2", {}}).failed());
}

}  // namespace
}  // namespace agent::jobs
