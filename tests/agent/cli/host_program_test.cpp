#include "agent/cli/host_program.hpp"

#include <gtest/gtest.h>

namespace {

TEST(HostProgram, one_that_hangs_is_killed_if_the_caller_has_a_deadline) {
    EXPECT_FALSE(
        agent::cli::run_to_end({"sleep", "600"}, std::chrono::milliseconds(20)).error.empty());
    EXPECT_EQ(agent::cli::run_to_end({"echo", "a"}, std::chrono::hours(1)).output, "a\n");
}

TEST(HostProgram, its_output_or_its_error_is_returned) {
    EXPECT_EQ(agent::cli::run_to_end({"/bin/echo", "done"}).output, "done\n");
    EXPECT_EQ(agent::cli::run_to_end({"/bin/sh", "-c", "echo why; exit 3"}).error,
              "'/bin/sh -c echo why; exit 3' failed: why");
    EXPECT_EQ(agent::cli::run_to_end({"/no/such"}).error,
              "/no/such: cannot run /no/such: No such file or directory");
}

}  // namespace
