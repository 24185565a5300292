#include "http/roster/drain.hpp"

#include "tests/http/agent_face.hpp"

#include <gtest/gtest.h>

namespace http {
namespace {

void add_service(const AgentFace& face) {
    ASSERT_EQ(face.put("/v1/agent/service/register", R"({"ID":"web-1","Name":"web"})").status, 200);
}

TEST(DrainApi, takes_a_service_out_and_back) {
    const AgentFace face;
    add_service(face);

    const auto drained =
        boost::json::parse(face.put("/v1/roster/drain/web-1?reason=kernel&until=2h").body);
    EXPECT_EQ(drained.at("Node"), "host1");
    EXPECT_EQ(drained.at("ServiceID"), "web-1");
    EXPECT_EQ(face.get("/v1/health/service/web?passing").body, "[]");
    const auto selection = face.json("/v1/health/service/web?explain").at(0).at("Selection");
    EXPECT_EQ(selection.at("Rule").as_string(), "draining");
    EXPECT_EQ(selection.at("Why").as_string(), "kernel");
    EXPECT_EQ(selection.at("UntilMs").as_int64(), drained.at("NowMs").as_int64() + 2 * 3600 * 1000);
    const auto check = face.json("/v1/agent/checks").at("_service_draining:web-1");
    EXPECT_EQ(check.at("Status").as_string(), "critical");
    EXPECT_EQ(check.at("Notes").as_string(), "kernel");

    EXPECT_EQ(face.remove("/v1/roster/drain/web-1").status, 200);
    EXPECT_EQ(face.json("/v1/health/service/web?passing").as_array().size(), 1U);
}

TEST(DrainApi, takes_the_host_out_and_back) {
    const AgentFace face;
    add_service(face);

    EXPECT_EQ(face.put("/v1/roster/drain?node=_agent&reason=kernel").status, 200);
    EXPECT_TRUE(face.json("/v1/agent/checks").as_object().contains("_node_draining"));
    EXPECT_EQ(face.json("/v1/agent/members").at(0).at("Drain").at("Reason").as_string(), "kernel");
    EXPECT_EQ(face.get("/v1/health/service/web?passing").body, "[]");
    EXPECT_EQ(
        face.json("/v1/health/service/web?explain").at(0).at("Selection").at("Why").as_string(),
        "the whole host is drained: kernel");
    EXPECT_NE(face.remove("/v1/roster/drain/web-1").body.find(R"("HostDrained":true)"),
              std::string::npos);

    EXPECT_EQ(face.remove("/v1/roster/drain?node=host1").status, 200);
    EXPECT_EQ(face.json("/v1/health/service/web?passing").as_array().size(), 1U);
}

TEST(DrainApi, takes_out_what_no_agent_has_registered) {
    const AgentFace face;
    ASSERT_EQ(
        face.put("/v1/catalog/register",
                 R"({"Node":"router","Address":"10.0.0.9","Service":{"ID":"db-1","Service":"db"}})")
            .status,
        200);
    const auto is_answered = [&] {
        return !face.json("/v1/health/service/db?passing").as_array().empty();
    };
    ASSERT_TRUE(is_answered());

    EXPECT_EQ(face.put("/v1/roster/drain/db-1").body, R"({"Node":"router","ServiceID":"db-1"})");
    EXPECT_FALSE(is_answered());
    EXPECT_EQ(face.remove("/v1/roster/drain/db-1").status, 200);
    EXPECT_TRUE(is_answered());

    EXPECT_EQ(face.put("/v1/roster/drain?node=router").status, 200);
    EXPECT_FALSE(is_answered());
}

TEST(DrainApi, names_what_may_still_send_clients) {
    ServerOptions options;
    options.longest_ttl = [](const auto&) { return std::chrono::seconds(7); };
    const AgentFace face(options);
    add_service(face);

    EXPECT_EQ(face.json("/v1/roster/drain/web-1").at("Waits"),
              (boost::json::array{"the agent of host \"host1\""}));
    face.put("/v1/roster/drain/web-1");
    const auto drained = face.json("/v1/roster/drain/web-1");
    const auto& waits = drained.at("Waits").as_array();
    ASSERT_EQ(waits.size(), 1U);
    EXPECT_GE(drained.at("CachedMs").as_int64(), 7'000);
    EXPECT_TRUE(waits[0].as_string().starts_with("DNS caches, for ")) << waits[0];
}

TEST(DrainApi, drains_on_this_host_without_the_core_and_says_so) {
    AgentFace face;
    add_service(face);
    face.stop_core();
    const auto is_drained = [&] {
        return face.json("/v1/agent/checks").as_object().contains("_service_draining:web-1");
    };
    ASSERT_EQ(face.put("/v1/roster/drain/web-1?if_safe").status, 412);
    EXPECT_FALSE(is_drained());

    const auto reply = face.put("/v1/roster/drain/web-1");

    EXPECT_EQ(reply.status, 500);
    EXPECT_EQ(agent::net::read_api_error(reply.body), ApiError::unpublished);
    EXPECT_TRUE(is_drained());
    EXPECT_FALSE(face.json("/v1/roster/drain/web-1").at("Waits").as_array().empty());
}

TEST(DrainApi, says_if_it_cannot_list_connections) {
    const AgentFace face;
    add_service(face);
    face.put("/v1/agent/service/register", R"({"Name":"db","Address":"db.example","Port":5432})");

    EXPECT_FALSE(
        face.json("/v1/roster/drain/web-1?connections").as_object().contains("Connections"))
        << "it has no port";
    EXPECT_NE(face.json("/v1/roster/drain/db?connections").at("Connections").at("Why"), "");
}

TEST(DrainApi, refuses_what_is_not_there_or_not_clear) {
    const AgentFace face;
    add_service(face);

    EXPECT_EQ(face.put("/v1/roster/drain/nobody").status, 404);
    EXPECT_EQ(face.put("/v1/roster/drain?node=nowhere").body,
              "No agent runs on host \"nowhere\", and it has no services");
    EXPECT_EQ(face.remove("/v1/roster/drain?node=nowhere").status, 404);
    EXPECT_EQ(face.put("/v1/roster/drain").body, "Missing service ID or node");
    EXPECT_EQ(face.put("/v1/roster/drain/").status, 400);
    EXPECT_EQ(face.put("/v1/roster/drain/web-1?until=soon").status, 400);
    EXPECT_EQ(face.put("/v1/roster/drain/web-1?until=1970-01-01T00:00:00Z").status, 400);
    EXPECT_EQ(face.put("/v1/roster/drain/web-1?until=9999-01-01").status, 400);
    EXPECT_EQ(face.put("/v1/roster/drain/web-1?now=perhaps").status, 400);
    EXPECT_EQ(face.put("/v1/roster/drain/web-1?reason=" + std::string(1025, 'x')).status, 400);
    EXPECT_EQ(face.json("/v1/health/service/web?passing").as_array().size(), 1U);
}

TEST(DrainApi, does_not_find_a_misspelt_target) {
    const AgentFace face;
    add_service(face);
    face.put("/v1/catalog/register",
             R"({"Node":"router","Address":"10.0.0.9","Service":{"ID":"db-1","Service":"db"}})");
    ASSERT_EQ(face.put("/v1/roster/drain/db-1").status, 200);

    for (const std::string rest :
         {"/typo", "/typo?node=host1", "/web-1?node=gone", "?node=gone", "/typo?node=router"}) {
        EXPECT_EQ(face.get("/v1/roster/drain" + rest).status, 404) << rest;
        EXPECT_EQ(face.remove("/v1/roster/drain" + rest).status, 404) << rest;
    }
}

TEST(DrainApi, drains_nothing_if_it_would_ignore_a_part_of_the_request) {
    const AgentFace face;
    add_service(face);

    EXPECT_EQ(face.put("/v1/roster/drain/web-1", R"({"Until":"2s"})").status, 400);
    for (const std::string rest : {"web-1?untill=2s", "web-1?node=", "?node=host1"})
        EXPECT_EQ(face.put("/v1/roster/drain/" + rest).status, 400) << rest;
    EXPECT_EQ(face.json("/v1/health/service/web?passing").as_array().size(), 1U);
}

}  // namespace
}  // namespace http
