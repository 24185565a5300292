#include "modules/page/services.hpp"

#include "tests/modules/page/lists.hpp"

#include <gtest/gtest.h>

namespace http::page {
namespace {

TEST(PageServices, lists_the_worst_first_and_filters) {
    Face face;
    face.publish(shop_publication());

    EXPECT_EQ(column_of(read_list(face, "services"), "Name"), (Names{"cache", "web", "db"}));
    EXPECT_EQ(column_of(read_list(face, "services"), "Level"), (Names{"down", "trouble", "well"}));
    EXPECT_EQ(column_of(read_list(face, "services?trouble"), "Name"), (Names{"cache", "web"}));
    EXPECT_EQ(column_of(read_list(face, "services?q=sql"), "Name"), Names{"db"});
    EXPECT_EQ(column_of(read_list(face, "services?service=WEB&service=db"), "Name"),
              (Names{"web", "db"}));
}

TEST(PageServices, finds_causes_within_a_service_and_across_services) {
    Face face;
    face.publish(shop_publication());

    const auto causes = read_list(face, "causes");

    EXPECT_EQ(causes.at("Services").as_array().size(), 2U);
    EXPECT_EQ(causes.at_pointer("/Services/1/Common/Traits/0/Value"), "2");
    EXPECT_EQ(causes.at_pointer("/All/Common/Traits/0/Value"), "host2");
}

}  // namespace
}  // namespace http::page
