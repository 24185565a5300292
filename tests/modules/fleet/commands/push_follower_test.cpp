#include "modules/fleet/commands/push_follower.hpp"

#include "tests/support/fake_agent.hpp"

#include <gtest/gtest.h>

namespace agent::cli::fleet {
namespace {

// The outcome is recorded a moment after the job has ended.
int exit_code_of_push(const std::string& job_state, const std::string& outcome) {
    const auto job = R"({"ID": 3, "Kind": "files", "Name": "web", "State": ")" + job_state + "\"}";
    const tests::FakeAgent fake([&, looks = 0](const std::string& line, const auto&) mutable {
        if (line != "GET /v1/roster/files/web") return tests::FakeReply{200, job};
        return tests::FakeReply{200,
                                R"({"Set": "web", "History": [{"Job": 3, "Outcome": ")" +
                                    (++looks < 3 ? "running" : outcome) + "\"}]}"};
    });
    return tests::run_command({"files", "rollback", "web", "--http-addr", fake.address()}).code;
}

TEST(PushFollower, the_exit_code_says_what_happened) {
    EXPECT_EQ(exit_code_of_push("done", "activated"), exit_ok);
    EXPECT_EQ(exit_code_of_push("failed", "refused"), exit_failed);
    EXPECT_EQ(exit_code_of_push("failed", "withdrawn"), exit_withdrawn);
    EXPECT_EQ(exit_code_of_push("failed", "activated"), exit_partly);
}

}  // namespace
}  // namespace agent::cli::fleet
