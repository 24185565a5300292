#include "modules/fleet/commands/job_lines.hpp"

#include <gtest/gtest.h>

#include <sstream>

namespace agent::cli::fleet {
namespace {

class JobLinesTest : public testing::Test {
protected:
    std::string take(jobs::TaskState state, const std::string& output, std::int64_t bytes) {
        ShownJob job;
        job.tasks = {{"a", "run", state, {}, output, bytes, {}, {}}};
        return lines.take(job);
    }

    std::ostringstream out;
    Console console{out, out, false, {}};
    JobLines lines{console};
};

TEST_F(JobLinesTest, each_line_is_printed_once_when_it_is_whole) {
    EXPECT_EQ(take(jobs::TaskState::running, "one\ntw", 6), "a: running\na | one\n");
    EXPECT_EQ(take(jobs::TaskState::running, "one\ntwo\nthr", 11), "a | two\n");
    EXPECT_EQ(take(jobs::TaskState::done, "two\nthree", 13), "a | three\na: done\n");
    EXPECT_EQ(take(jobs::TaskState::done, "two\nthree", 13), "");
}

TEST_F(JobLinesTest, lost_output_is_counted_and_none_controls_the_terminal) {
    EXPECT_EQ(take(jobs::TaskState::done, "nd\n\x1b[8mx\r\n", 1010),
              "a | [1003 bytes left out]\na | \\u001b[8mx\\r\na: done\n");
}

}  // namespace
}  // namespace agent::cli::fleet
