#include "agent/base/host/guarded_program.hpp"

#include "agent/base/host/child_process.hpp"
#include "agent/base/host/descendants.hpp"
#include "tests/support/run_until.hpp"
#include "tests/support/temporary_directory.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <array>
#include <csignal>
#include <fstream>
#include <functional>
#include <string>
#include <sys/wait.h>
#include <unistd.h>

namespace {

using testing::HasSubstr;

class GuardedProgram : public testing::Test {
protected:
    // The script writes the process id of what it leaves behind into $LEFT.
    agent::host::ChildProcess run(const std::string& script) {
        return {io,
                {.args = {"/bin/sh", "-c", script},
                 .environment = {{"LEFT", left_file}},
                 .inherit_input = true,
                 .is_guarded = true}};
    }
    [[nodiscard]] ::pid_t left() const {
        ::pid_t process = 0;
        std::ifstream(left_file) >> process;
        return process;
    }

    boost::asio::io_context io;
    coord::TemporaryDirectory directory;
    std::string left_file = (directory / "left").string();
};

TEST_F(GuardedProgram, its_exit_code_is_returned_once_all_that_it_started_has_ended) {
    auto program = run("sleep 600 & echo $! >$LEFT; exit 7");
    ASSERT_FALSE(program.start().failed());

    EXPECT_EQ(coord::run_task(io, program.wait()).exit_code, 7);

    ASSERT_GT(left(), 0);
    EXPECT_EQ(::kill(left(), 0), -1);
}

TEST_F(GuardedProgram, a_signal_reaches_the_program) {
    auto program = run("trap 'exit 3' USR1; echo 1 >$LEFT; while :; do sleep 0.01; done");
    ASSERT_FALSE(program.start().failed());
    ASSERT_TRUE(coord::run_until(io, [&] { return left() != 0; }));

    program.send(SIGUSR1);

    EXPECT_EQ(coord::run_task(io, program.wait()).exit_code, 3);
}

TEST_F(GuardedProgram, killing_it_kills_all) {
    auto program = run("trap '' TERM; (setsid sleep 600 & echo $! >$LEFT; wait) & wait");
    ASSERT_FALSE(program.start().failed());
    ASSERT_TRUE(coord::run_until(io, [&] { return left() != 0; }));

    program.kill();

    EXPECT_EQ(coord::run_task(io, program.wait()).exit_code, 128 + SIGKILL);
    EXPECT_EQ(::kill(left(), 0), -1);
}

TEST_F(GuardedProgram, whoever_kills_the_guard_kills_all_and_nobody_else) {
    agent::host::ChildProcess other(io, {.args = {"sleep", "600"}});
    ASSERT_FALSE(other.start().failed());
    const auto others = agent::host::children_of(::getpid());
    auto program = run("(setsid sleep 600 & echo $! >$LEFT; wait) & wait");
    ASSERT_FALSE(program.start().failed());
    ASSERT_TRUE(coord::run_until(io, [&] { return left() != 0; }));

    for (const auto child : agent::host::children_of(::getpid()))
        if (child != others.front()) ::kill(child, SIGKILL);

    EXPECT_EQ(coord::run_task(io, program.wait()).signal, SIGKILL);
    EXPECT_EQ(::kill(left(), 0), -1);
    EXPECT_EQ(agent::host::children_of(::getpid()), others);
    other.kill();
    EXPECT_EQ(coord::run_task(io, other.wait()).signal, SIGKILL);
}

// Starts a guarded program from a process of its own, which `kill` gets together with the guard. Afterwards,
// every process that the program has started must end.
class KilledOwner : public GuardedProgram {
protected:
    void expect_nothing_left(const std::function<void(::pid_t owner, ::pid_t guard)>& kill) {
        const auto owner = ::fork();
        if (owner == 0) own();
        ASSERT_TRUE(coord::run_until(io, [&] { return left() != 0; }));
        const auto guards = agent::host::children_of(owner);
        ASSERT_EQ(guards.size(), 1U);

        kill(owner, guards.front());

        EXPECT_TRUE(coord::run_until(io, [&] {
            while (::waitpid(-1, nullptr, WNOHANG) > 0) {
            }  // Orphans may become our children.
            return ::kill(left(), 0) != 0;
        }));
    }

private:
    [[noreturn]] void own() {
        ::setpgid(0, 0);
        std::string shell = "/bin/sh";
        std::string option = "-c";
        std::string script = "(setsid sleep 600 & echo $! >" + left_file + "; wait) & wait";
        const std::array<char*, 4> words{shell.data(), option.data(), script.data(), nullptr};
        ::pid_t guard = 0;
        agent::host::spawn_guarded(&guard, words.data(), environ);
        for (;;) ::pause();
    }
};

TEST_F(KilledOwner, nothing_is_left_if_the_guard_is_killed_too) {
    expect_nothing_left([](::pid_t owner, ::pid_t guard) {
        // Neither has a moment to act after the other's end.
        for (const int signal : {SIGSTOP, SIGKILL})
            for (const auto process : {owner, guard}) ::kill(process, signal);
    });
}

TEST_F(KilledOwner, nothing_is_left_if_the_whole_process_group_is_killed) {
    expect_nothing_left([](::pid_t owner, ::pid_t) { ::kill(-owner, SIGKILL); });
}

TEST_F(GuardedProgram, one_that_cannot_run_is_a_sentence) {
    agent::host::ChildProcess missing(
        io, {.args = {"/no/such"}, .inherit_input = true, .is_guarded = true});
    agent::host::ChildProcess folder(io,
                                     {.args = {"/tmp"}, .inherit_input = true, .is_guarded = true});

    EXPECT_THAT(missing.start().why(), HasSubstr("/no/such"));
    EXPECT_THAT(folder.start().why(), HasSubstr("/tmp"));
}

}  // namespace
