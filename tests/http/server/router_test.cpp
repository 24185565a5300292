#include "http/server/router.hpp"

#include "tests/http/face.hpp"

#include <gtest/gtest.h>

namespace http {
namespace {

TEST(Router, answers_an_unknown_path_with_404_and_a_hint) {
    const Face face;

    const auto reply = face.get("/v1/nowhere");
    EXPECT_EQ(reply.status, 404);
    EXPECT_TRUE(reply.body.starts_with("Invalid URL path")) << reply.body;
    EXPECT_NE(face.get("/agent/self").body.find("/v1/"), std::string::npos);
}

// Clients take 404 for "there is no such session". Then two of them could hold the same lock.
TEST(Router, answers_501_for_what_consul_has_and_this_agent_has_not) {
    const Face face;

    for (const auto* path : {"/v1/operator/autopilot/state", "/v1/agent/connect/ca/leaf/web"}) {
        for (const auto* method : {"GET", "PUT", "DELETE"}) {
            const auto reply = face.client().exchange(method, path);
            EXPECT_EQ(reply.status, 501) << method << " " << path;
            EXPECT_NE(reply.body.find(path), std::string::npos) << reply.body;
        }
    }
}

TEST(Router, has_no_mesh_whose_authorities_it_could_name) {
    const Face face;

    const auto reply = face.get("/v1/agent/connect/ca/roots");

    EXPECT_EQ(reply.status, 500);
    EXPECT_EQ(reply.body, "Connect must be enabled in order to use this endpoint");
}

TEST(Router, answers_a_wrong_method_with_405_and_what_is_allowed) {
    const Face face;

    const auto reply = face.get("/v1/agent/service/register");
    EXPECT_EQ(reply.status, 405);
    EXPECT_EQ(reply.find("allow"), "OPTIONS,PUT,POST");
    EXPECT_EQ(reply.body, "method GET not allowed");
    EXPECT_EQ(face.client().exchange("PATCH", "/v1/kv/a").find("allow"),
              "OPTIONS,GET,HEAD,PUT,POST,DELETE");
}

TEST(Router, answers_options_with_what_is_allowed) {
    const Face face;

    const auto reply = face.client().exchange("OPTIONS", "/v1/catalog/nodes");

    EXPECT_EQ(reply.status, 200);
    EXPECT_EQ(reply.find("allow"), "OPTIONS,GET,HEAD");
    EXPECT_EQ(reply.body, "");
}

TEST(Router, refuses_unprintable_characters_in_a_path) {
    const Face face;

    EXPECT_EQ(face.put("/v1/kv/a%00b").status, 400);
    EXPECT_EQ(face.get("/v1/roster/locks/a%7fb").status, 400);
}

TEST(Router, prefers_the_exact_pattern_and_the_longer_prefix) {
    const Face face;

    // "register" is an endpoint, not the id of a service.
    EXPECT_EQ(face.get("/v1/agent/service/register").status, 405);
    // "maintenance/x" is not the id of a service either.
    EXPECT_EQ(face.get("/v1/agent/service/maintenance/x").status, 405);
}

TEST(Router, counts_requests_by_route_and_class_of_status) {
    const Face face;

    face.get("/v1/status/leader");
    face.get("/v1/status/leader");
    face.get("/nowhere");

    EXPECT_EQ(face.metric("roster_http_requests_total", "/v1/status/leader"), 2);
    EXPECT_EQ(face.metric("roster_http_requests_total", "other"), 1);
}

}  // namespace
}  // namespace http
