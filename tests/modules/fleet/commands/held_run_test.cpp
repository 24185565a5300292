#include "modules/fleet/commands/held_run.hpp"

#include "agent/base/model/process_label.hpp"
#include "coord/client/client.hpp"
#include "tests/support/agent_with_core.hpp"
#include "tests/support/run_until.hpp"

#include <gtest/gtest.h>

namespace {

TEST(HeldRun, the_program_gets_a_fence_and_its_exit_code_is_returned) {
    const tests::AgentWithCore agent;
    const std::string script = "[ $ROSTER_LOCK = backup ] && [ $ROSTER_FENCE -gt 0 ] && exit 7";

    const auto ran = agent.run({"lock", "backup", "--", "/bin/sh", "-c", script});

    EXPECT_EQ(ran.code, 7) << ran.err;
}

TEST(HeldRun, an_argument_in_brackets_reaches_the_program_whole) {
    const tests::AgentWithCore agent;

    const auto ran = agent.run({"lock", "a", "--", "sh", "-c", "[ $# = 1 ]", "sh", "[1,2]"});

    EXPECT_EQ(ran.code, 0) << ran.err;
}

TEST(HeldRun, who_does_not_wait_is_told_who_owns_the_lock) {
    const tests::AgentWithCore agent;
    boost::asio::io_context io;
    coord::Client owner(io, {.connect = agent.core(), .resume = {}});
    owner.start();
    ASSERT_TRUE(coord::run_task(io, owner.ensure_path("/roster/locks/backup")));
    const auto label = encode(agent::ProcessLabel{"host1", 47, "root", "rsync"});
    ASSERT_TRUE(coord::run_task(io,
                                owner.create("/roster/locks/backup/8f__lock__",
                                             label,
                                             coord::CreateMode::ephemeral_sequential)));

    const auto ran = agent.run({"lock", "backup", "--wait", "0s", "--", "/bin/true"});

    EXPECT_EQ(ran.code, 75);
    EXPECT_NE(ran.err.find("backup"), std::string::npos) << ran.err;
    EXPECT_NE(ran.err.find("host1, pid 47: rsync"), std::string::npos) << ran.err;
}

}  // namespace
