#include "modules/fleet/jobs/launcher.hpp"

#include "tests/modules/fleet/jobs/scripted_launcher.hpp"
#include "tests/support/run_until.hpp"

#include <gtest/gtest.h>

namespace agent::jobs {
namespace {

TEST(RunToEnd, collects_the_output_over_a_gap_in_the_answers) {
    boost::asio::io_context io;
    ScriptedLauncher launcher;
    launcher.looks = {{RunState::running, "", {}, "a", 1},
                      {RunState::unreachable},
                      {RunState::ended, "exit code 3", 3, "b", 1}};

    const auto status = coord::run_task(io, run_to_end(io, launcher, {}));

    EXPECT_EQ(status.output, "ab");
    EXPECT_EQ(status.exit_code, 3U);
    EXPECT_EQ(launcher.verbs.back(), RunVerb::release);
}

TEST(RunToEnd, output_before_a_loss_is_not_joined_to_that_after_it) {
    std::string output = "early";
    std::int64_t bytes = 5;

    add_output(output, bytes, {.output = "late", .output_bytes = 100});

    EXPECT_EQ(output, "late");
    EXPECT_EQ(bytes, 105);
}

}  // namespace
}  // namespace agent::jobs
