#include "agent/discovery/sinks/workers.hpp"

#include "tests/support/temporary_directory.hpp"

#include <gtest/gtest.h>

#include <csignal>
#include <fstream>
#include <sys/wait.h>
#include <unistd.h>

namespace {

TEST(Workers, are_the_children_of_the_program_that_the_pid_file_names) {
    const coord::TemporaryDirectory folder;
    const auto pid_file = folder / "pid";
    const ::pid_t child = ::fork();
    if (child == 0) {
        ::pause();
        ::_exit(0);
    }
    std::ofstream(pid_file) << ::getpid() << "\n";

    const auto found = agent::sinks::find_workers(pid_file);

    EXPECT_TRUE(found.is_running);
    EXPECT_FALSE(found.is_hidden);
    EXPECT_EQ(found.program, "agent_test");
    EXPECT_TRUE(found.has(child));
    ASSERT_FALSE(found.all.empty());
    EXPECT_LT(found.all.back().age.value(), std::chrono::minutes(1));
    EXPECT_GE(found.all.back().age.value(), std::chrono::milliseconds(0));
    ::kill(child, SIGKILL);
    ::waitpid(child, nullptr, 0);
}

TEST(Workers, a_program_that_has_ended_has_none) {
    const coord::TemporaryDirectory folder;
    EXPECT_FALSE(agent::sinks::find_workers(folder / "none").is_running);
    EXPECT_FALSE(agent::sinks::find_workers("").is_running);
    std::ofstream(folder / "pid") << "not a number";
    EXPECT_FALSE(agent::sinks::find_workers(folder / "pid").is_running);
}

}  // namespace
