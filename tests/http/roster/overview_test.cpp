#include "http/roster/overview.hpp"

#include "tests/http/face.hpp"

#include <boost/json.hpp>
#include <gtest/gtest.h>

namespace http {
namespace {

boost::json::object overview_in(const RawReply& reply) {
    EXPECT_EQ(reply.status, 200);
    return boost::json::parse(reply.body).as_object();
}

TEST(OverviewApi, says_what_is_wrong_with_which_service) {
    Face face;
    face.publish(web_publication(10, agent::Health::critical));

    const auto overview = overview_in(face.get("/v1/roster/overview"));

    EXPECT_FALSE(overview.at("Well").as_bool());
    EXPECT_EQ(overview.at("Services").at("All"), 1);
    const auto& line = overview.at("Wrong").at(0);
    EXPECT_EQ(line.at("Name"), "web");
    EXPECT_EQ(line.at("Serving"), 1);
    EXPECT_EQ(line.at("Of"), 2);
}

TEST(OverviewApi, answers_before_the_catalog_is_read) {
    EXPECT_FALSE(overview_in(Face().get("/v1/roster/overview")).at("Well").as_bool());
}

TEST(OverviewApi, blocks_until_something_changes_and_if_that_is_the_connection) {
    Face face;
    face.publish(web_publication(10));
    const auto first = face.get("/v1/roster/overview");
    auto client = face.client();
    client.ask("GET", "/v1/roster/overview?index=" + std::to_string(first.index()));
    ASSERT_TRUE(face.parked(1));

    auto lost = support::publication(10);
    lost.connected = false;
    face.publish(std::move(lost));

    const auto overview = overview_in(client.receive());
    EXPECT_FALSE(overview.at("Core").at("Reachable").as_bool());
}

}  // namespace
}  // namespace http
