#include "coord/recipe/queue.hpp"
#include "tests/support/agent_with_core.hpp"
#include "tests/support/run_until.hpp"

#include <gtest/gtest.h>

namespace {

TEST(QueueCommand, put_and_list_ask_the_agent) {
    tests::FakeAgent fake([](const auto& line, const auto&) {
        return tests::FakeReply{200,
                                line.starts_with("GET") ? R"([{"SinceMs":1,"Value":"a"}])" : ""};
    });

    EXPECT_EQ(tests::run_command({"queue", "put", "jobs", "b", "--http-addr", fake.address()}).code,
              0);
    EXPECT_EQ(tests::run_command({"queue", "list", "jobs", "--http-addr", fake.address()}).out,
              "a\n");
    EXPECT_EQ(fake.requests().front(), "PUT /v1/roster/queue/jobs\nb");
}

TEST(QueueCommand, take_does_not_wait_if_told_so) {
    tests::FakeAgent fake([](const auto&, const auto&) { return tests::FakeReply{404, "empty"}; });

    const auto ran = tests::run_command(
        {"queue", "take", "jobs", "--wait", "0s", "--http-addr", fake.address()});

    EXPECT_EQ(ran.code, 75);
    EXPECT_NE(ran.err.find("jobs"), std::string::npos) << ran.err;
}

TEST(QueueCommand, take_prints_the_oldest_entry) {
    const tests::AgentWithCore agent;
    boost::asio::io_context io;
    coord::Client client(io, {.connect = agent.core(), .resume = {}});
    client.start();
    ASSERT_TRUE(coord::run_task(io, coord::put_entry(client, "/roster/queues/jobs", "a")));

    EXPECT_EQ(agent.run({"queue", "take", "jobs"}).out, "a\n");
}

}  // namespace
