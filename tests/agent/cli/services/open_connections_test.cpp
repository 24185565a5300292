#include "agent/cli/services/open_connections.hpp"

#include "agent/base/net/http_client.hpp"
#include "agent/cli/api_client.hpp"
#include "agent/cli/console.hpp"

#include <gtest/gtest.h>

#include <chrono>
#include <deque>
#include <sstream>
#include <string>

namespace agent::cli {
namespace {

class OpenConnectionsTest : public testing::Test {
protected:
    // The last answer is repeated.
    int settle(std::deque<std::string> answers) {
        plan.ask = [&answers]() -> ApiResult {
            if (answers.front().empty()) return ApiFailure{exit_failed, "unknown parameter", 400};
            net::HttpReply reply;
            reply.body = answers.front();
            if (answers.size() > 1) answers.pop_front();
            return reply;
        };
        return settle_connections({out, err, false, {}}, plan);
    }

    const std::string none = R"({"Connections":{"Count":0,"Complete":true}})";
    const std::string pool =
        R"({"Node":"h2","Connections":{"Count":8,"Clients":[{"Node":"h1","Unit":"shop.service","Connections":8}]}})";
    const std::string unknown = R"({"Connections":{"Count":0,"Why":"no answer from h2"}})";
    OpenConnectionsPlan plan;
    std::ostringstream out;
    std::ostringstream err;
};

TEST_F(OpenConnectionsTest, are_named_in_a_warning) {
    EXPECT_EQ(settle({pool}), exit_ok);

    EXPECT_EQ(out.str(), "");
    for (const auto* word : {"warning", "h1", "shop.service"})
        EXPECT_NE(err.str().find(word), std::string::npos) << err.str();
}

TEST_F(OpenConnectionsTest, that_end_at_once_cause_no_warning) {
    EXPECT_EQ(settle({pool, none}), exit_ok);

    EXPECT_NE(out.str(), "");
    EXPECT_EQ(err.str(), "");
}

TEST_F(OpenConnectionsTest, make_the_command_late_unless_they_are_known_to_have_ended) {
    plan.wait_until = std::chrono::steady_clock::now();
    const std::string undrained = R"({"Waits":["the agent"],"Connections":{"Count":0}})";

    for (const auto& answer : {pool, unknown, undrained, std::string(), std::string("nonsense")})
        EXPECT_EQ(settle({answer}), exit_late) << answer;
    EXPECT_EQ(out.str(), "");
    EXPECT_EQ(settle({none}), exit_ok);
}

TEST_F(OpenConnectionsTest, of_another_hosts_instance_cannot_be_closed) {
    plan.wait_until = std::chrono::steady_clock::now();
    plan.closes = true;

    EXPECT_EQ(settle({pool}), exit_failed);
    EXPECT_EQ(settle({none}), exit_ok);
}

}  // namespace
}  // namespace agent::cli
