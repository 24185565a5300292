#include "agent/base/host/agent_status.hpp"

#include "tests/support/notify_socket.hpp"
#include "tests/support/run_until.hpp"

#include <gtest/gtest.h>

#include <algorithm>

namespace agent::host {
namespace {

struct AgentStatusTest : testing::Test {
    ~AgentStatusTest() override { ::unsetenv("WATCHDOG_USEC"); }

    tests::NotifySocket systemd;
    boost::asio::io_context io;
    int core_turns = 0;
    AgentStatus status{io,
                       {.node = "host1",
                        .core = "embedded",
                        .core_waits_for = [] { return "two servers are missing"; },
                        .turn_core =
                            [this](const auto& then) {
                                ++core_turns;
                                then();
                            }}};
};

TEST_F(AgentStatusTest, systemd_hears_at_once_that_the_sockets_answer_and_what_is_missing) {
    status.start();

    const auto messages = systemd.received();
    ASSERT_EQ(messages.size(), 2U);
    EXPECT_NE(messages[0].find("two servers are missing"), std::string::npos);
    EXPECT_EQ(messages[1], "READY=1");
}

TEST_F(AgentStatusTest, a_start_that_ends_while_it_waits_for_names_has_not_failed) {
    status.start(true);
    EXPECT_EQ(std::ranges::count(systemd.received(), "READY=1"), 0);

    status.stopping(Ending::leaves);

    EXPECT_EQ(systemd.received().front(), "READY=1");
}

TEST_F(AgentStatusTest, the_agent_becomes_ready_once) {
    status.on_session_state(coord::SessionState::connected);

    EXPECT_TRUE(status.is_connected());
    EXPECT_FALSE(status.is_ready());
    EXPECT_TRUE(status.became_ready());
    EXPECT_FALSE(status.became_ready());
    EXPECT_EQ(systemd.received().back(), "STATUS=node host1: serving");
}

TEST_F(AgentStatusTest, the_watchdog_is_fed_when_the_core_has_turned) {
    ::setenv("WATCHDOG_USEC", "3000", 1);
    status.start();
    systemd.received();

    EXPECT_TRUE(coord::run_until(io, [this] {
        const auto messages = systemd.received();
        return std::find(messages.begin(), messages.end(), "WATCHDOG=1") != messages.end();
    }));
    EXPECT_GT(core_turns, 0);
    status.stop();
}

}  // namespace
}  // namespace agent::host
