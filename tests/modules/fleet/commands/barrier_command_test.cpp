#include "tests/support/agent_with_core.hpp"

#include <gtest/gtest.h>

#include <future>

namespace {

TEST(BarrierCommand, lets_two_go_on_together) {
    const tests::AgentWithCore agent;

    auto other = std::async(std::launch::async, [&] {
        return agent.run({"barrier", "deploy", "2"}).code;
    });

    EXPECT_EQ(agent.run({"barrier", "deploy", "2"}).code, 0);
    EXPECT_EQ(other.get(), 0);
}

TEST(BarrierCommand, says_how_many_did_not_come) {
    const tests::AgentWithCore agent;

    const auto ran = agent.run({"barrier", "deploy", "3", "--wait", "3s"});

    EXPECT_EQ(ran.code, 75);
    EXPECT_NE(ran.err.find("1 of 3"), std::string::npos) << ran.err;
    EXPECT_NE(ran.err.find("deploy"), std::string::npos) << ran.err;
}

}  // namespace
