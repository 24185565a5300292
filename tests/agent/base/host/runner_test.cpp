#include "agent/base/host/runner.hpp"

#include "tests/support/patience.hpp"
#include "tests/support/run_until.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <csignal>
#include <optional>
#include <string>
#include <vector>

namespace {

using testing::HasSubstr;

struct RunnerEnd {
    std::optional<int> code;
    int farewells = 0;  // how often the program's end was prepared
};

// The shell sends signals to us, its parent.
RunnerEnd run_shell(const std::string& script) {
    RunnerEnd result;
    boost::asio::io_context io;
    agent::host::RunnerOptions options{.program = {"/bin/sh", "-c", script}};
    options.before_end = [&]() -> coord::Task<void> {
        ++result.farewells;
        co_return;
    };
    agent::host::Runner runner(io, options);
    EXPECT_FALSE(runner.start().failed());
    coord::spawn(io, "test", [&]() -> coord::Task<void> { result.code = co_await runner.wait(); });
    io.run_for(coord::test_patience);
    return result;
}

const std::string then_wait = "; while :; do sleep 0.01; done";

TEST(Runner, the_programs_exit_code_is_returned) { EXPECT_EQ(run_shell("exit 7").code, 7); }

TEST(Runner, a_signal_that_ended_it_is_an_exit_code_as_in_shells) {
    EXPECT_EQ(run_shell("kill -KILL $$").code, 128 + SIGKILL);
}

TEST(Runner, signals_reach_the_program) {
    EXPECT_EQ(run_shell("trap 'exit 3' USR1; kill -USR1 $PPID" + then_wait).code, 3);
    EXPECT_EQ(run_shell("trap 'exit 4' HUP; kill -HUP $PPID" + then_wait).code, 4);
}

TEST(Runner, its_end_is_prepared_before_the_first_sigterm_reaches_it) {
    const auto result = run_shell(
        "n=0; trap 'n=$((n+1)); [ $n = 2 ] && exit 5; kill -TERM $PPID' TERM; kill -TERM $PPID" +
        then_wait);

    EXPECT_EQ(result.code, 5);
    EXPECT_EQ(result.farewells, 1);
}

TEST(Runner, the_program_has_variables_of_its_own) {
    boost::asio::io_context io;
    agent::host::Runner runner(io,
                               {.program = {"/bin/sh", "-c", "exit $CODE"},
                                .environment = {{"CODE", "6"}},
                                .is_guarded = true});
    ASSERT_FALSE(runner.start().failed());

    EXPECT_EQ(coord::run_task(io, runner.wait()), 6);
}

TEST(Runner, a_program_that_does_not_exist_is_a_sentence) {
    boost::asio::io_context io;
    agent::host::Runner runner(io, {.program = {"/no/such/program"}});

    EXPECT_THAT(runner.start().why(), HasSubstr("/no/such/program"));
}

}  // namespace
