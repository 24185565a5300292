#include "agent/base/host/command.hpp"

#include "agent/base/host/former_processes.hpp"
#include "tests/support/run_until.hpp"
#include "tests/support/temporary_directory.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <csignal>
#include <fstream>
#include <sys/wait.h>
#include <unistd.h>

namespace {

using testing::HasSubstr;

coord::Fallible run_to_end(std::vector<std::string> args,
                           std::string input = {},
                           std::chrono::milliseconds timeout = std::chrono::seconds(20)) {
    boost::asio::io_context io;
    agent::host::Command command{std::move(args), timeout, std::move(input)};
    return coord::run_task(
        io, agent::host::run_command(io, agent::host::linux_programs(), std::move(command)));
}

TEST(RunCommand, success_is_silent) {
    EXPECT_FALSE(run_to_end({"true"}).failed());
    EXPECT_FALSE(run_to_end({}).failed());
    EXPECT_FALSE(run_to_end({"grep", "-q", "web"}, "[\"web\"]").failed());
}

TEST(RunCommand, a_failure_tells_the_output_in_one_line) {
    const auto failed = run_to_end({"/bin/sh", "-c", "echo one; echo two >&2; exit 3"}).why();
    EXPECT_THAT(failed, HasSubstr("`echo …`"));
    EXPECT_TRUE(failed.ends_with("3: one two")) << failed;
    EXPECT_TRUE(run_to_end({"false"}).why().ends_with("1"));
    EXPECT_THAT(run_to_end({"/no/program"}).why(), HasSubstr("/no/program"));
}

TEST(RunCommand, a_failure_does_not_repeat_a_password_from_the_output) {
    const auto repeat = [](const std::string& first, const std::string& second) {
        return run_to_end({"/bin/sh", "-c", "echo usage: $0 $1; false", first, second}).why();
    };
    for (const auto& why : {repeat("--user=admin:HUSH", "x"),
                            repeat("--pasword=HUSH", "x"),
                            repeat("-p", "HUSH"),
                            repeat("-p", "HUSH=="),
                            repeat("-pHUSH=1", "x"),
                            repeat("--user=admin:adminHUSH", "x"),
                            repeat("http://admin:HUSH@host/x?a=b", "x"),
                            repeat("-pHUSH", "x"),
                            repeat("-H", "Authorization: Bearer HUSH"),
                            run_to_end({"/bin/sh", "-c", "false -p a;HUSH"}).why(),
                            run_to_end({"/bin/sh", "-c", "http://admin:HUSH@127.0.0.1/x"}).why(),
                            run_to_end({"/no/program,-p,HUSH"}).why()})
        EXPECT_EQ(why.find("HUSH"), std::string::npos) << why;
    EXPECT_THAT(repeat("-s", "reload"), HasSubstr("-s reload"));
    EXPECT_THAT(repeat("--config=/etc/a.conf", "web"), HasSubstr("--config=/etc/a.conf web"));
}

TEST(RunCommand, one_that_hangs_is_killed) {
    EXPECT_THAT(run_to_end({"sleep", "60"}, "", std::chrono::milliseconds(50)).why(),
                HasSubstr("50ms"));
}

TEST(RunCommand, a_daemon_that_it_starts_lives_on) {
    const coord::TemporaryDirectory folder;
    ASSERT_FALSE(run_to_end({"/bin/sh", "-c", "sleep 60 & echo $! >$0", folder / "pid"}).failed());

    ::pid_t daemon = 0;
    ASSERT_TRUE(std::ifstream(folder / "pid") >> daemon);
    agent::host::FormerProcesses processes;
    processes.add(daemon);
    ASSERT_TRUE(processes.any_left());
    ::kill(daemon, SIGKILL);
}

TEST(RunCommand, it_ends_with_its_children_if_the_caller_is_killed) {
    const coord::TemporaryDirectory folder;
    const ::pid_t caller = ::fork();
    if (caller == 0) {
        // More output than a pipe holds: the script goes on only when the caller reads it.
        const auto* script = "head -c 1000000 /dev/zero; sleep 600 & echo $$ $! >$0; wait";
        ::_exit(run_to_end({"/bin/sh", "-c", script, folder / "pids"}).failed() ? 1 : 0);
    }
    boost::asio::io_context io;
    ::pid_t shell = 0;
    ::pid_t sleep = 0;
    EXPECT_TRUE(coord::run_until(
        io, [&] { return !(std::ifstream(folder / "pids") >> shell >> sleep).fail(); }));
    agent::host::FormerProcesses processes;
    processes.add(shell);
    processes.add(sleep);
    EXPECT_TRUE(processes.any_left());

    ::kill(caller, SIGKILL);
    ::waitpid(caller, nullptr, 0);

    EXPECT_TRUE(coord::run_until(io, [&] { return !processes.any_left(); }));
}

}  // namespace
