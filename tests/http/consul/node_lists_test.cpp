#include "http/consul/node_lists.hpp"

#include "tests/http/face.hpp"

#include <boost/json.hpp>
#include <gtest/gtest.h>

namespace http {
namespace {

// catalog_test.cpp and health_test.cpp say what the lists have.
TEST(NodeLists, follow_a_change_of_the_node_and_keep_their_index_at_a_change_elsewhere) {
    Face face;
    face.publish(web_publication(10));
    for (const std::string path : {"catalog/node", "catalog/node-services", "health/node"}) {
        const auto target = "/v1/" + path + "/HOST2";
        const auto first = face.get(target);
        auto elsewhere = support::publication(first.index() + 1);
        elsewhere.nodes = {{.after = support::make_node(path, "10.0.0.9")}};
        face.publish(elsewhere);
        const auto second = face.get(target);
        face.publish(web_publication(first.index() + 2));
        const auto third = face.get(target);

        EXPECT_EQ(std::tuple(second.index(), second.body), std::tuple(first.index(), first.body));
        EXPECT_EQ(third.index(), first.index() + 2);
        EXPECT_NE(third.body, first.body);
        EXPECT_EQ(boost::json::parse(face.get(target + "?pretty").body),
                  boost::json::parse(third.body));
    }
}

TEST(NodeLists, wake_a_query_when_only_the_node_changes) {
    Face face;
    face.publish(web_publication(10));
    auto client = face.client();
    client.ask("GET", "/v1/catalog/node/host1?index=10");
    ASSERT_TRUE(face.parked(1));
    auto moved = support::publication(11);
    moved.nodes = {{.after = support::make_node("host1", "10.0.0.7")}};
    face.publish(moved);

    EXPECT_EQ(boost::json::parse(client.receive().body).at("Node").at("Address"), "10.0.0.7");
}

}  // namespace
}  // namespace http
