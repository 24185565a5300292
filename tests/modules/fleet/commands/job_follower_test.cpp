#include "modules/fleet/commands/job_follower.hpp"

#include "tests/support/fake_agent.hpp"

#include <gtest/gtest.h>

namespace agent::cli::fleet {
namespace {

// An agent that takes a job, and then gives these replies in turn.
tests::Ran follow_replies(std::vector<tests::FakeReply> replies,
                          std::vector<std::string> words = {}) {
    std::size_t next = 0;
    const tests::FakeAgent fake([&](const std::string& line, const auto&) {
        if (line.starts_with("PUT"))
            return tests::FakeReply{200,
                                    R"({"ID":7,"State":"running","Hosts":1,"Nodes":["host9"]})"};
        return replies.at(std::min(next++, replies.size() - 1));
    });
    words.insert(words.begin(), {"jobs", "run", "x", "--on", "all", "--http-addr", fake.address()});
    return tests::run_command(words);
}

tests::FakeReply job_in_state(const std::string& state) {
    return {200, R"({"ID":7,"Hosts":1,"State":")" + state + "\"}", "X-Consul-Index: 5\r\n"};
}

TEST(JobFollowerTest, the_exit_code_is_the_result) {
    EXPECT_EQ(follow_replies({job_in_state("running"), job_in_state("done")}).code, exit_ok);
    EXPECT_EQ(follow_replies({job_in_state("failed")}).code, exit_failed);
    EXPECT_EQ(follow_replies({job_in_state("cancelled")}).code, exit_failed);
    EXPECT_EQ(follow_replies({job_in_state("running")}, {"--wait", "50ms"}).code, exit_late);
}

TEST(JobFollowerTest, it_outlasts_an_agent_without_its_servers) {
    EXPECT_EQ(follow_replies({{503, "no server"}, job_in_state("done")}).code, exit_ok);
    EXPECT_EQ(follow_replies({{403, "denied"}, job_in_state("done")}).code, exit_failed);
}

TEST(JobFollowerTest, without_waiting_it_asks_nothing_more) {
    EXPECT_EQ(follow_replies({}, {"--wait", "0s"}).code, exit_ok);
    EXPECT_TRUE(follow_replies({}, {"--dry-run"}).out.ends_with("\nhost9\n"));
}

}  // namespace
}  // namespace agent::cli::fleet
