#include "agent/base/net/interfaces.hpp"

#include <gtest/gtest.h>

namespace agent::net {
namespace {

TEST(Interfaces, loopback_is_listed_with_its_subnet) {
    const auto addresses = list_own_addresses();

    const auto* own = find_address(addresses, "127.0.0.1");

    ASSERT_NE(own, nullptr);
    EXPECT_EQ(own->prefix_bits, 8U);
    EXPECT_EQ(own->interface, "lo");
}

TEST(Interfaces, an_address_is_found_in_any_spelling) {
    const OwnAddresses addresses{{"fd00::a", 64}};

    EXPECT_NE(find_address(addresses, "FD00:0::A"), nullptr);
    EXPECT_EQ(find_address(addresses, "fd00::b"), nullptr);
    EXPECT_EQ(find_address(addresses, "db.example"), nullptr);
}

TEST(Interfaces, a_subnet_has_addresses_of_its_family_and_prefix) {
    EXPECT_TRUE(is_in_subnet("10.0.1.9", {"10.0.0.1", 23}));
    EXPECT_FALSE(is_in_subnet("10.0.1.9", {"10.0.0.1", 24}));
    EXPECT_TRUE(is_in_subnet("fd00::9", {"fd00::1", 64}));
    EXPECT_FALSE(is_in_subnet("fd00::9", {"10.0.0.1", 0}));
    EXPECT_FALSE(is_in_subnet("db.example", {"10.0.0.1", 0}));
}

}  // namespace
}  // namespace agent::net
