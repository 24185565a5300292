#include "http/roster/cluster.hpp"

#include "tests/http/face.hpp"

#include <gtest/gtest.h>

namespace http {
namespace {

using agent::authority::ClusterAnswer;

TEST(ClusterApi, passes_orders_on_and_says_why_not) {
    std::string asked;
    ClusterAnswer answer;
    const auto note = [&](std::string order) -> coord::Task<ClusterAnswer> {
        asked = std::move(order);
        co_return answer;
    };
    agent::authority::ClusterDoor door;
    door.invite = [&](const agent::authority::InvitationTerms& terms, const std::string& address) {
        return note("invite " + std::string(format(terms.role)) + " " + address);
    };
    door.join = [&](const std::string& token, bool discard) {
        return note("join " + token + (discard ? " discard" : ""));
    };
    door.revoke = [&](const std::string& node) { return note("revoke " + node); };
    door.state = [] {
        return agent::authority::ClusterState{
            "roster-1", agent::authority::HostRole::server, "10.0.0.1", {"10.0.0.1"}};
    };
    const Face face({}, {}, nullptr, nullptr, door);

    answer.token = "T";
    EXPECT_EQ(face.put("/v1/roster/cluster/invite?server&address=10.0.0.1").body,
              R"({"Restarts":false,"Token":"T"})");
    EXPECT_EQ(asked, "invite server 10.0.0.1");
    for (const std::string query :
         {"hosts=0", "hosts=many", "for=soon", "for=9000h", "server&hosts=2"})
        EXPECT_EQ(face.put("/v1/roster/cluster/invite?" + query).status, 400) << query;
    answer = {.refusal = {}, .restarts = true, .token = {}};
    EXPECT_EQ(face.put("/v1/roster/cluster/join?discard", "TOKEN").status, 202);
    EXPECT_EQ(asked, "join TOKEN discard");
    answer = {.refusal = "no such host", .restarts = false, .token = {}};
    const auto refused = face.client().exchange("DELETE", "/v1/roster/cluster/host/web%201");
    EXPECT_EQ(refused.status, 409);
    EXPECT_EQ(refused.body, "no such host");
    EXPECT_EQ(asked, "revoke web 1");
    EXPECT_TRUE(face.get("/v1/roster/cluster")
                    .body.starts_with(R"({"Cluster":"roster-1","Role":"server","Address":)"
                                      R"("10.0.0.1","Servers":["10.0.0.1"],"Connected":false,)"));
}

}  // namespace
}  // namespace http
