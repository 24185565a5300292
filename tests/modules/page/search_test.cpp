#include "modules/page/search.hpp"

#include <gtest/gtest.h>

namespace http::page {
namespace {

TEST(PageSearch, finds_a_part_of_a_name_in_any_case) {
    EXPECT_TRUE(Search(" ORD ").finds_name("api-Orders"));
    EXPECT_FALSE(Search("ord").finds_name("web"));
    EXPECT_TRUE(Search("").finds_name("web"));
}

TEST(PageSearch, finds_only_what_a_line_of_a_log_mentions) {
    const Search search(
        R"(connect() failed (111) to upstream: "http://10.0.0.1:8010/cart", web-1@app-1.)");

    EXPECT_TRUE(search.finds_endpoint("10.0.0.1", 8010));
    EXPECT_FALSE(search.finds_endpoint("10.0.0.1", 8020));
    EXPECT_FALSE(search.finds_endpoint("10.0.0.11", 8010));
    EXPECT_TRUE(search.finds_address("10.0.0.1"));
    EXPECT_TRUE(search.finds_name("web-1"));
    EXPECT_TRUE(search.finds_name("app-1"));
    EXPECT_FALSE(search.finds_name("app-10"));
    EXPECT_FALSE(search.is_part_of("http"));
}

TEST(PageSearch, finds_the_service_or_host_in_names_of_dns_units_and_syslog) {
    for (const auto* line : {"lookup blue.web.service.roster.internal: no such host",
                             "_web._tcp.service.consul",
                             "web.service: Failed",
                             "dial web.node.dc1.consul:80",
                             "app-1 web[4711]: started",
                             "[web] started"})
        EXPECT_TRUE(Search(line).finds_name("web")) << line;
}

TEST(PageSearch, finds_addresses_of_ipv6) {
    EXPECT_TRUE(Search("dial tcp [2001:db8::1]:80: refused").finds_endpoint("2001:db8::1", 80));
    EXPECT_TRUE(Search("from 2001:DB8::1, again").finds_address("2001:db8::1"));
}

TEST(PageSearch, ignores_what_is_beyond_its_limit) {
    EXPECT_FALSE(Search(std::string(Search::bytes_max, 'x') + " web").finds_name("web"));
}

}  // namespace
}  // namespace http::page
