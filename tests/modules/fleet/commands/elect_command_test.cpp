#include "tests/support/agent_with_core.hpp"

#include <gtest/gtest.h>

namespace {

TEST(ElectCommand, the_elected_one_is_registered_as_the_leader) {
    const tests::AgentWithCore agent;

    const auto ran = agent.run({"elect", "db", "--port", "5432", "--", "/bin/sh", "-c", "exit 7"});

    EXPECT_EQ(ran.code, 7) << ran.err;
    const auto requests = agent.requests();
    ASSERT_GE(requests.size(), 5U);
    EXPECT_TRUE(
        requests[3].starts_with("PUT /v1/agent/service/register?replace-existing-checks\n"
                                R"({"ID":"db-5432","Name":"db","Tags":["leader"],"Port":5432,)"))
        << requests[3];
    EXPECT_TRUE(requests.at(requests.size() - 2)
                    .starts_with("PUT /v1/agent/service/deregister/db-5432?failure="));
    EXPECT_TRUE(requests.back().starts_with("PUT /v1/roster/progress/elect%2Fdb\n"));
}

}  // namespace
