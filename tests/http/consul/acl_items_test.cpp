#include "http/consul/acl_items.hpp"

#include <boost/json.hpp>
#include <gtest/gtest.h>

namespace http {
namespace {

namespace json = boost::json;

json::object item(std::string_view text) { return json::parse(text).as_object(); }

TEST(AclItems, a_list_is_filtered_by_what_its_items_link_to) {
    const auto token =
        item(R"({"Policies": [{"ID": "p1"}], "ServiceIdentities": [{"ServiceName": "web"}]})");
    const auto is_wanted = [&](Fields query) {
        Request asked;
        asked.target.query = std::move(query);
        return acl::is_wanted(asked, token);
    };

    EXPECT_TRUE(is_wanted({}));
    EXPECT_TRUE(is_wanted({{"policy", "p1"}, {"servicename", "web"}}));
    EXPECT_FALSE(is_wanted({{"policy", "p2"}}));
    EXPECT_FALSE(is_wanted({{"role", "r1"}}));
    EXPECT_FALSE(is_wanted({{"authmethod", "kubernetes"}}));
}

TEST(AclItems, a_link_has_the_name_of_today_and_goes_with_its_policy) {
    agent::rights::AclTable table;
    table.policies["p1"] = item(R"({"ID": "p1", "Name": "new"})");

    const auto shown = acl::shown(
        table,
        acl::tokens,
        item(
            R"({"AccessorID": "t1", "SecretHash": "x", "Policies": [{"ID": "p1"}, {"ID": "p2"}]})"));
    const auto bare = acl::shown(table, acl::tokens, item(R"({"Policies": [{"ID": "p2"}]})"));

    EXPECT_EQ(shown, item(R"({"AccessorID": "t1", "SecretID": "<hidden>",
                       "Policies": [{"ID": "p1", "Name": "new"}]})"));
    EXPECT_FALSE(bare.contains("Policies"));
}

TEST(AclItems, the_id_of_the_body_is_that_of_the_path) {
    EXPECT_EQ(acl::refuse_id(acl::roles, "r1", "r1"), "");
    EXPECT_EQ(acl::refuse_id(acl::roles, "", "r1"), "");
    EXPECT_EQ(acl::refuse_id(acl::roles, "r1", ""),
              "Cannot specify the ID when creating a new role");
    EXPECT_NE(acl::refuse_id(acl::roles, "r1", "r2"), "");
}

}  // namespace
}  // namespace http
