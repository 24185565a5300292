#include "http/server/proxy.hpp"

#include "tests/http/face.hpp"

#include <gtest/gtest.h>

// following_test.py passes requests between real agents.

namespace http {
namespace {

TEST(Proxy, passes_back_what_belongs_to_the_answer) {
    agent::net::HttpReply reply;
    reply.status = 200;
    reply.header = {{"Content-Type", "application/json"},
                    {"X-Consul-Index", "7"},
                    {"Content-Length", "2"},
                    {"Access-Control-Allow-Origin", "*"}};
    reply.body = "[]";

    const auto response = as_response(reply);

    EXPECT_EQ(response.content_type, "application/json");
    EXPECT_EQ(response.header, (Fields{{"X-Consul-Index", "7"}}));
    reply.truncated = true;
    EXPECT_EQ(as_response(reply).status, 502);
}

TEST(Proxy, a_server_that_would_not_filter_the_reply_refuses) {
    Face face;
    face.publish(web_publication(5));
    const auto status_for = [&face](const std::string& whose) {
        auto client = face.client();
        client.send("GET /v1/catalog/services HTTP/1.1\r\nHost: localhost\r\nX-Roster-Passed: " +
                    whose + "\r\n\r\n");
        return client.receive().status;
    };

    EXPECT_EQ(status_for("host"), 200);
    EXPECT_EQ(status_for("token"), 503);
    EXPECT_EQ(status_for("anonymous"), 503);
}

}  // namespace
}  // namespace http
