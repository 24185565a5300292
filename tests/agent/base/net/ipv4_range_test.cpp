#include "agent/base/net/ipv4_range.hpp"

#include <gtest/gtest.h>

namespace {

using agent::net::parse_ipv4_range;

TEST(Ipv4Range, numbers_all_addresses_but_the_first_and_the_last) {
    const auto range = parse_ipv4_range("198.18.0.0/15").value();

    EXPECT_EQ(range.size(), 131'070U);
    EXPECT_EQ(agent::net::format_ipv4(range.address(1).value()), "198.18.0.1");
    EXPECT_EQ(agent::net::format_ipv4(range.address(131'070).value()), "198.19.255.254");
    EXPECT_FALSE(range.address(0));
    EXPECT_FALSE(range.address(131'071));
}

TEST(Ipv4Range, overlaps_a_range_within_or_around_it) {
    const auto range = parse_ipv4_range("10.1.0.0/16").value();

    EXPECT_TRUE(range.overlaps(parse_ipv4_range("10.0.0.0/8").value()));
    EXPECT_TRUE(range.overlaps(parse_ipv4_range("10.1.255.0/24").value()));
    EXPECT_FALSE(range.overlaps(parse_ipv4_range("10.2.0.0/16").value()));
}

TEST(Ipv4Range, other_texts_are_refused) {
    for (const auto* text :
         {"", "10.0.0.0", "10.0.0.1/8", "10.0.0.0/31", "0.0.0.0/0", "fd00::/8", "10.0.0.0/8x"})
        EXPECT_FALSE(parse_ipv4_range(text)) << text;
}

}  // namespace
