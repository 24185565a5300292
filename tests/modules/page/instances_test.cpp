#include "modules/page/instances.hpp"

#include "tests/modules/page/lists.hpp"

#include <gtest/gtest.h>

namespace http::page {
namespace {

TEST(PageInstances, lists_those_of_a_service_of_a_host_or_of_a_search) {
    Face face;
    face.publish(shop_publication());
    const auto ids = [&](const std::string& query) {
        return column_of(read_list(face, "instances?" + query), "ID");
    };

    EXPECT_EQ(ids("service=web"), (Names{"web-2", "web-1"}));
    EXPECT_EQ(ids("service=web&trouble"), Names{"web-2"});
    EXPECT_EQ(ids("service=web&q=host1"), Names{"web-1"});
    EXPECT_EQ(ids("host=host1"), (Names{"db-1", "web-1"}));
    EXPECT_EQ(ids("q=to+10.0.0.1:5432+failed"), Names{"db-1"});
    EXPECT_EQ(ids("service=none"), Names());
}

TEST(PageInstances, has_the_details_of_one) {
    Face face;
    face.publish(web_publication(10, agent::Health::critical));

    const auto one = read_list(face, "instances?service=web&host=host2&id=web-2");

    EXPECT_EQ(one.at_pointer("/Rows/0/Answered"), false);
    EXPECT_EQ(one.at_pointer("/Rows/0/Checks/0/Status"), "critical");
    EXPECT_EQ(face.get("/v1/roster/page/instances?id=web-2").status, 400);
}

TEST(PageInstances, sums_up_the_versions_and_checks_of_a_service) {
    Face face;
    face.publish(shop_publication());

    const auto web = read_list(face, "instances?service=web&q=host1");

    EXPECT_EQ(web.at("Versions").as_array().size(), 2U) << "whatever the filter is";
    EXPECT_EQ(web.at_pointer("/Versions/1/Name"), "2");
    EXPECT_EQ(web.at_pointer("/Versions/1/Count"), 1);
    EXPECT_EQ(web.at("HasDnsName"), true);
}

TEST(PageInstances, sends_one_page_of_a_large_service_with_the_failing_one_first) {
    std::vector<support::Instance> many(12'000, {.node = support::make_node("host1", "10.0.0.1")});
    many.back().health = agent::Health::critical;
    auto publication = support::publication(10);
    publication.services = {{.after = support::make_service("web", many)}};
    Face face;
    face.publish(std::move(publication));

    const auto list = read_list(face, "instances?service=web");

    EXPECT_EQ(list.at("Total"), 12'000);
    EXPECT_EQ(list.at("Rows").as_array().size(), 200U);
    EXPECT_EQ(list.at_pointer("/Rows/0/ID"), "web-12000");
    EXPECT_EQ(list.at_pointer("/Census/Counts/passing"), 11'999);
}

}  // namespace
}  // namespace http::page
