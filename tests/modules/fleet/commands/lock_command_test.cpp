#include "tests/support/fake_agent.hpp"

#include <gtest/gtest.h>

namespace {

TEST(LockCommand, refuses_what_no_lock_can_be_called) {
    const auto ran = tests::run_command({"lock", "a/b", "--", "true"});

    EXPECT_EQ(ran.code, 2);
    EXPECT_NE(ran.err.find("\"a/b\""), std::string::npos) << ran.err;
    EXPECT_EQ(tests::run_command({"lock", "a"}).code, 2);
    EXPECT_EQ(tests::run_command({"lock", "a", "--wait", "soon", "--", "true"}).code, 2);
}

TEST(LockCommand, without_an_agent_nothing_runs) {
    const auto ran =
        tests::run_command({"lock", "--http-addr", "unix:/nowhere", "a", "--", "true"});

    EXPECT_EQ(ran.code, 69);
}

}  // namespace
