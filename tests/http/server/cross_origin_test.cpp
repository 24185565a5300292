#include "http/server/cross_origin.hpp"

#include "tests/http/face.hpp"

#include <gtest/gtest.h>

namespace http {
namespace {

Request request(std::string method, Fields header) {
    Request request;
    request.method = std::move(method);
    request.header = std::move(header);
    return request;
}

int status(const Request& request, CrossOriginRules rules = {{"host1", "*.corp.example"}, {}}) {
    const auto refusal = CrossOrigin(std::move(rules)).refuse(request);
    return refusal ? refusal->status : 200;
}

int status_for_host(std::string host) {
    return status(request("GET", {{"Host", std::move(host)}}));
}

TEST(CrossOrigin, takes_this_agents_names_and_addresses) {
    for (const auto* const host : {"localhost:8500",
                                   "LocalHost.",
                                   "app.localhost",
                                   "host1:8500",
                                   "HOST1",
                                   "web.corp.example:80",
                                   "127.0.0.1:8500",
                                   "10.1.2.3",
                                   "[::1]:8500"}) {
        EXPECT_EQ(status_for_host(host), 200) << host;
    }
}

TEST(CrossOrigin, refuses_names_that_a_web_page_may_have_rebound) {
    for (const auto* const host : {"evil.example:8500",
                                   "localhost.evil.example",
                                   "host1.evil.example",
                                   "corp.example.evil",
                                   "xcorp.example",
                                   "127.0.0.1.evil.example",
                                   "[evil",
                                   "[",
                                   ""}) {
        EXPECT_EQ(status_for_host(host), 403) << host;
    }
}

TEST(CrossOrigin, lets_the_own_page_write_through_a_proxy_with_a_known_name) {
    const auto from = [](const std::string& origin, const std::string& header) {
        return status(
            request("PUT", {{"Host", "127.0.0.1:8500"}, {"Origin", origin}, {header, "1"}}));
    };

    EXPECT_EQ(from("http://ui.corp.example", "X-Roster-Page"), 200);
    EXPECT_EQ(from("http://ui.corp.example", "X-Other"), 403);
    EXPECT_EQ(from("http://other.example", "X-Roster-Page"), 403);
}

TEST(CrossOrigin, wants_one_host_but_of_http_1_0) {
    auto old = request("GET", {});
    old.version = 10;

    EXPECT_EQ(status(old), 200);
    EXPECT_EQ(status(request("GET", {})), 400);
    EXPECT_EQ(status(request("GET", {{"Host", "localhost"}, {"host", "localhost"}})), 400);
}

TEST(CrossOrigin, lets_a_unix_socket_be_called_anything) {
    auto local = request("GET", {{"Host", "what.ever"}});
    local.is_local = true;

    EXPECT_EQ(status(local), 200);
}

TEST(CrossOrigin, refuses_writes_of_other_origins) {
    const auto write = [](Fields more) {
        more.emplace_back("Host", "localhost:8500");
        return status(request("PUT", std::move(more)));
    };

    EXPECT_EQ(write({}), 200);
    EXPECT_EQ(write({{"Origin", "http://localhost:8500"}}), 200);
    EXPECT_EQ(write({{"Origin", "http://evil.example"}, {"Sec-Fetch-Site", "same-origin"}}), 200);
    EXPECT_EQ(write({{"Sec-Fetch-Site", "none"}}), 200);
    EXPECT_EQ(write({{"Origin", "http://localhost:3000"}}), 403);
    EXPECT_EQ(write({{"Origin", "null"}}), 403);
    EXPECT_EQ(write({{"Sec-Fetch-Site", "cross-site"}}), 403);
    EXPECT_EQ(write({{"Origin", "http://localhost:8500"}, {"Sec-Fetch-Site", "same-site"}}), 403);
}

TEST(CrossOrigin, lets_the_configured_origin_write) {
    const auto write = request("POST",
                               {{"Host", "localhost"},
                                {"Origin", "https://ui.example"},
                                {"Sec-Fetch-Site", "cross-site"}});

    EXPECT_EQ(status(write, {{}, "https://ui.example"}), 200);
    EXPECT_EQ(status(write, {{}, "*"}), 200);
    EXPECT_EQ(status(write, {{}, "https://other.example"}), 403);
}

TEST(CrossOrigin, stands_before_every_route_and_counts) {
    ServerOptions options;
    options.config.names = {"agent.example"};
    const Face face(std::move(options));
    auto client = face.client();

    client.send("GET /metrics HTTP/1.1\r\nHost: evil.example\r\n\r\n");
    const auto refused = client.receive();
    client.send("GET /metrics HTTP/1.1\r\nHost: agent.example\r\n\r\n");
    const auto answered = client.receive();

    EXPECT_EQ(refused.status, 403);
    EXPECT_NE(refused.body.find("\"evil.example\""), std::string::npos) << refused.body;
    EXPECT_NE(refused.body.find("http.names"), std::string::npos) << refused.body;
    EXPECT_EQ(answered.status, 200);
    EXPECT_EQ(face.metric("roster_http_refused_total", "host"), 1);
}

}  // namespace
}  // namespace http
