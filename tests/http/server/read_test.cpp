#include "http/server/read.hpp"

#include "tests/http/face.hpp"

#include <gtest/gtest.h>

namespace http {
namespace {

using std::chrono::seconds;

ReadOptions parse(std::string_view target) {
    Request request;
    request.target = *parse_target(target);
    return std::get<ReadOptions>(parse_read_options(request, "dc1"));
}

Response refusal(std::string_view target) {
    Request request;
    request.target = *parse_target(target);
    const auto parsed = parse_read_options(request, "dc1");
    const auto* response = std::get_if<Response>(&parsed);
    EXPECT_NE(response, nullptr) << target;
    return response == nullptr ? Response{} : *response;
}

TEST(ReadOptions, have_consuls_defaults_and_limits) {
    EXPECT_EQ(parse("/x").wait, seconds(300));
    EXPECT_EQ(parse("/x?index=7&wait=55s").wait, seconds(55));
    EXPECT_EQ(parse("/x?index=7&wait=120000ms").wait, seconds(120));
    EXPECT_EQ(parse("/x?wait=24h").wait, seconds(600));
    EXPECT_EQ(parse("/x?index=7").index, 7U);
    EXPECT_TRUE(parse("/x?consistent=").consistent);
    EXPECT_EQ(parse("/x?dc=dc1&ns=default&token=t&stale").index, 0U);
}

TEST(ReadOptions, that_are_wrong_are_refused_in_consuls_words) {
    EXPECT_EQ(refusal("/x?index=abc").body, "Invalid index");
    EXPECT_EQ(refusal("/x?index=-1").status, 400);
    EXPECT_EQ(refusal("/x?wait=soon").body, "Invalid wait time");
    EXPECT_EQ(refusal("/x?stale&consistent").status, 400);
    EXPECT_EQ(refusal("/x?cached&consistent").status, 400);
    EXPECT_EQ(refusal("/x?ns=other").status, 400);
    EXPECT_EQ(refusal("/x?max_stale=soon").body, "Invalid max_stale value \"soon\"");
    const auto elsewhere = refusal("/x?dc=dc2");
    EXPECT_EQ(elsewhere.status, 500);
    EXPECT_EQ(elsewhere.body, "No path to datacenter");
}

TEST(Read, has_every_header_of_consul) {
    Face face;
    face.publish(web_publication(10));

    const auto reply = face.get("/v1/catalog/nodes?cached");

    EXPECT_EQ(reply.find("x-consul-index"), "10");
    EXPECT_EQ(reply.find("x-consul-knownleader"), "true");
    EXPECT_EQ(reply.find("x-consul-lastcontact"), "0");
    EXPECT_EQ(reply.find("x-consul-effective-consistency"), "stale");
    EXPECT_EQ(reply.find("x-consul-query-backend"), "blocking-query");
    EXPECT_EQ(reply.find("x-consul-default-acl-policy"), "allow");
    EXPECT_EQ(reply.find("x-cache"), "HIT");
    EXPECT_EQ(reply.find("content-type"), "application/json");
}

TEST(Read, from_the_cache_takes_the_directives_of_consuls_clients_and_refuses_broken_ones) {
    Face face;
    face.publish(web_publication(10));
    const auto status_with = [&](const std::string& cache_control) {
        auto client = face.client();
        client.send("GET /v1/catalog/nodes?cached HTTP/1.1\r\nHost: localhost\r\nCache-Control: " +
                    cache_control + "\r\n\r\n");
        return client.receive().status;
    };
    EXPECT_EQ(status_with("max-age=5, must-revalidate, stale-if-error=60"), 200);
    EXPECT_EQ(status_with("no-cache"), 200);
    EXPECT_EQ(status_with("max-age=soon"), 400);
    EXPECT_EQ(status_with("must-revalidate,stale-if-error="), 400);
}

TEST(Read, goes_on_without_the_ensemble_and_says_so) {
    Face face;
    auto lost = web_publication(10);
    lost.connected = false;
    face.publish(std::move(lost));

    const auto reply = face.get("/v1/health/service/web");

    EXPECT_EQ(reply.status, 200);
    EXPECT_EQ(reply.find("x-consul-knownleader"), "false");
}

TEST(Read, is_500_in_consuls_words_before_the_first_sync) {
    const Face face;

    const auto reply = face.get("/v1/health/service/web");

    EXPECT_EQ(reply.status, 500);
    EXPECT_TRUE(reply.body.starts_with("No cluster leader")) << reply.body;
}

}  // namespace
}  // namespace http
