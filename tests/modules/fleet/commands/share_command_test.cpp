#include "tests/support/agent_with_core.hpp"

#include <gtest/gtest.h>

namespace {

TEST(ShareCommand, ends_when_all_parts_are_done) {
    const tests::AgentWithCore agent;
    const std::string script = "[ $ROSTER_PROGRESS = share/index/$ROSTER_PART ] && "
                               "[ $ROSTER_PARTS = 3 ] && [ $ROSTER_FENCE -gt 0 ]";

    const auto ran =
        agent.run({"share", "index", "--parts", "3", "--attempts", "1", "--", "sh", "-c", script});

    EXPECT_EQ(ran.code, 0) << ran.err;
}

TEST(ShareCommand, returns_why_it_gives_up) {
    const tests::AgentWithCore agent;

    EXPECT_EQ(
        agent.run({"share", "a", "--parts=2", "--attempts=1", "--", "sh", "-c", "exit 7"}).code, 7);
    EXPECT_EQ(agent.run({"share", "a", "--parts=2", "--", "/no/such/program"}).code, 127);
    EXPECT_EQ(agent.run({"share", "a", "--parts=0", "--", "true"}).code, 2);
    EXPECT_EQ(agent.run({"share", "a/b", "--parts=1", "--", "true"}).code, 2);
}

}  // namespace
