#include "agent/discovery/sinks/command.hpp"

#include "tests/support/run_until.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace {

using testing::HasSubstr;

std::string run_to_end(std::vector<std::string> args,
                       std::string input = {},
                       std::chrono::milliseconds timeout = std::chrono::seconds(20)) {
    boost::asio::io_context io;
    agent::sinks::Command command{std::move(args), timeout, std::move(input)};
    return coord::run_task(io, agent::sinks::run_command(io, std::move(command)));
}

TEST(SinkCommand, success_is_silent) {
    EXPECT_EQ(run_to_end({"true"}), "");
    EXPECT_EQ(run_to_end({}), "");
    EXPECT_EQ(run_to_end({"grep", "-q", "web"}, "[\"web\"]"), "");
}

TEST(SinkCommand, a_failure_tells_the_output_in_one_line) {
    const auto failed = run_to_end({"/bin/sh", "-c", "echo one; echo two >&2; exit 3"});
    EXPECT_THAT(failed, HasSubstr("`echo one; echo two >&2; exit 3`"));
    EXPECT_TRUE(failed.ends_with("3: one two")) << failed;
    EXPECT_TRUE(run_to_end({"false"}).ends_with("1"));
    EXPECT_THAT(run_to_end({"/no/program"}), HasSubstr("/no/program"));
}

TEST(SinkCommand, one_that_hangs_is_killed) {
    EXPECT_THAT(run_to_end({"sleep", "60"}, "", std::chrono::milliseconds(50)), HasSubstr("50ms"));
}

}  // namespace
