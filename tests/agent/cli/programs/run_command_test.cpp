#include "tests/support/fake_agent.hpp"

#include <gtest/gtest.h>

#include <algorithm>

namespace {

using tests::FakeAgent;
using tests::FakeReply;

tests::Ran run(const std::string& address, const std::vector<std::string>& program) {
    std::vector<std::string> words{
        "run", "--name", "web", "--port", "80", "--http-addr", address, "--"};
    words.insert(words.end(), program.begin(), program.end());
    return tests::run_command(words);
}

TEST(RunCommand, the_service_is_registered_until_the_program_ends) {
    FakeAgent fake([](const auto&, const auto&) { return FakeReply{}; });

    const auto ran = run(fake.address(), {"/bin/sh", "-c", "exit 7"});

    EXPECT_EQ(ran.code, 7) << ran.err;
    EXPECT_EQ(ran.out + ran.err, "");
    const auto requests = fake.requests();
    ASSERT_GE(requests.size(), 3U);
    EXPECT_EQ(requests[2],  // The first two ask whose the id is.
              "PUT /v1/agent/service/register?replace-existing-checks\n"
              R"({"ID":"web-80","Name":"web","Port":80,"Checks":[{"CheckID":"process:web-80",)"
              R"("Name":"Process of 'roster run'","DeregisterCriticalServiceAfter":"1m0s",)"
              R"("TTL":"10s"}]})");
    EXPECT_TRUE(requests.back().starts_with("PUT /v1/agent/service/deregister/web-80?failure="));
}

TEST(RunCommand, an_agent_that_has_forgotten_the_service_is_told_again) {
    const std::string pass = "PUT /v1/agent/check/pass/process%3Aweb-80";
    FakeAgent fake([&](const auto& line, const auto&) {
        return FakeReply{line == pass ? 404 : 200, ""};
    });

    run(fake.address(), {"/bin/sleep", "0.5"});

    const auto requests = fake.requests();
    ASSERT_GE(requests.size(), 5U);
    EXPECT_EQ(requests[3], pass);
    EXPECT_NE(requests[4].find(R"("Status":"passing")"), std::string::npos) << requests[4];
}

TEST(RunCommand, a_refused_service_is_an_error_before_the_program_starts) {
    FakeAgent fake([](const auto&, const auto&) { return FakeReply{400, "Invalid service name"}; });

    const auto ran = run(fake.address(), {"/bin/false"});

    EXPECT_EQ(ran.code, agent::cli::exit_failed);
    EXPECT_NE(ran.err.find("Invalid service name"), std::string::npos) << ran.err;
    EXPECT_EQ(fake.requests().size(), 2U);
}

TEST(RunCommand, the_program_runs_without_an_agent) {
    const auto ran = run("unix:/nowhere", {"/bin/sh", "-c", "exit 7"});

    EXPECT_EQ(ran.code, 7);
    EXPECT_NE(ran.err.find("web-80"), std::string::npos) << ran.err;
}

TEST(RunCommand, a_program_that_cannot_start_leaves_nothing_registered) {
    FakeAgent fake([](const auto&, const auto&) { return FakeReply{}; });

    const auto ran = run(fake.address(), {"/no/such/program"});

    EXPECT_EQ(ran.code, 127);
    EXPECT_NE(ran.err.find("/no/such/program"), std::string::npos) << ran.err;
    EXPECT_TRUE(fake.requests().back().starts_with("PUT /v1/agent/service/deregister/web-80?"));
}

}  // namespace
