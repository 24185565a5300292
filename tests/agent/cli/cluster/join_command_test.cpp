#include "tests/support/fake_agent.hpp"

#include <gtest/gtest.h>

namespace {

TEST(JoinCommand, waits_until_the_agent_is_connected_to_the_new_cluster) {
    int looked = 0;
    tests::FakeAgent fake([&](const std::string& line, const auto&) -> tests::FakeReply {
        if (line.starts_with("PUT")) return {202, R"({"Restarts":true})"};
        if (line.ends_with("/configuration")) return {200, "{}"};
        if (++looked == 1) return {200, R"({"Cluster":"","Connected":true})"};
        if (looked == 2) return {200, R"({"Cluster":"roster-1","Connected":false})"};
        return {200,
                R"({"Cluster":"roster-1","Role":"agent","Address":"10.0.0.4","Connected":true})"};
    });

    const auto ran =
        tests::run_command({"join", "TOKEN", "--discard", "--http-addr", fake.address()});

    EXPECT_EQ(ran.code, agent::cli::exit_ok) << ran.err;
    EXPECT_EQ(ran.out, "joined roster-1 as agent at 10.0.0.4\n");
    EXPECT_EQ(fake.requests().at(2), "PUT /v1/roster/cluster/join?discard\nTOKEN");
}

TEST(JoinCommand, waits_until_the_agent_has_read_the_catalog) {
    int looked = 0;
    tests::FakeAgent fake([&](const std::string& line, const auto&) -> tests::FakeReply {
        if (line.starts_with("PUT")) return {202, R"({"Restarts":true})"};
        if (++looked == 1) return {200, R"({"Cluster":"","Connected":true,"Ready":true})"};
        if (looked == 2) return {200, R"({"Cluster":"roster-1","Connected":true,"Ready":false})"};
        return {200, R"({"Cluster":"roster-1","Connected":true,"Ready":true})"};
    });

    const auto ran = tests::run_command({"join", "TOKEN", "--http-addr", fake.address()});

    EXPECT_EQ(ran.code, agent::cli::exit_ok) << ran.err;
    EXPECT_EQ(fake.requests().size(), 4U);
}

TEST(JoinCommand, says_why_the_host_may_not) {
    tests::FakeAgent fake([](const std::string& line, const auto&) -> tests::FakeReply {
        if (line.starts_with("GET")) return {200, R"({"Cluster":""})"};
        return {409, "this token has expired"};
    });

    const auto ran = tests::run_command({"join", "TOKEN", "--http-addr", fake.address()});

    EXPECT_EQ(ran.code, agent::cli::exit_failed);
    EXPECT_EQ(ran.err, "roster join: this token has expired\n");
}

}  // namespace
