#include "http/roster/envoy.hpp"

#include "tests/http/agent_face.hpp"

#include <gtest/gtest.h>

#include <future>

namespace http {
namespace {

constexpr std::string_view path = "/v3/discovery:endpoints";

RawReply ask(const AgentFace& face, const std::string& version = "") {
    return face.client().exchange(
        "POST", path, R"({"version_info":")" + version + R"(","resource_names":["web"]})");
}

// "web-1" has the address 10.0.0.4, and any other id the next one.
void add_service(const AgentFace& face, const std::string& id) {
    const std::string address = id == "web-1" ? "10.0.0.4" : "10.0.0.5";
    ASSERT_EQ(
        face.put("/v1/agent/service/register",
                 R"({"Name":"web","Port":80,"Address":")" + address + R"(","ID":")" + id + "\"}")
            .status,
        200);
}

TEST(EnvoyApi, answers_with_the_endpoints_of_a_cluster) {
    const AgentFace face;
    add_service(face, "web-1");

    const auto answer = boost::json::parse(ask(face).body);

    EXPECT_EQ(answer.at("resources"), boost::json::parse(R"([{
        "@type": "type.googleapis.com/envoy.config.endpoint.v3.ClusterLoadAssignment",
        "cluster_name": "web",
        "endpoints": [{
            "locality": {"zone": ""}, "priority": 0, "load_balancing_weight": 1, "lb_endpoints": [{
                "endpoint": {"address": {"socket_address": {"address": "10.0.0.4", "port_value": 80}}},
                "health_status": "HEALTHY", "load_balancing_weight": 1}]}]}])"));
}

TEST(EnvoyApi, holds_a_request_until_something_has_changed) {
    const AgentFace face;
    add_service(face, "web-1");
    add_service(face, "web-2");
    const std::string version(boost::json::parse(ask(face).body).at("version_info").as_string());

    auto next = std::async(std::launch::async, [&] { return ask(face, version); });
    ASSERT_TRUE(face.parked(1));
    face.put("/v1/roster/drain/web-1");

    const auto answer = next.get();
    EXPECT_NE(answer.body.find("DRAINING"), std::string::npos) << answer.body;
    EXPECT_NE(boost::json::parse(answer.body).at("version_info").as_string(), version);
}

TEST(EnvoyApi, the_last_instances_that_drain_are_left_out) {
    const AgentFace face;
    add_service(face, "web-1");
    const std::string version(boost::json::parse(ask(face).body).at("version_info").as_string());

    auto next = std::async(std::launch::async, [&] { return ask(face, version); });
    ASSERT_TRUE(face.parked(1));
    face.put("/v1/roster/drain/web-1");

    const auto answer = next.get();
    EXPECT_NE(answer.body.find(R"("endpoints":[])"), std::string::npos) << answer.body;
}

TEST(EnvoyApi, an_unknown_service_has_no_endpoints) {
    const AgentFace face;

    EXPECT_NE(ask(face).body.find(R"("endpoints":[])"), std::string::npos);
}

TEST(EnvoyApi, refuses_what_names_no_single_cluster) {
    const AgentFace face;

    for (const auto* body : {"",
                             "[]",
                             "{}",
                             R"({"resource_names":7})",
                             R"({"resource_names":[7]})",
                             R"({"resource_names":["web","api"]})"})
        EXPECT_EQ(face.client().exchange("POST", path, body).status, 400) << body;
}

}  // namespace
}  // namespace http
