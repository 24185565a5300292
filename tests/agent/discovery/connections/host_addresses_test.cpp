#include "agent/discovery/connections/host_addresses.hpp"

#include <gtest/gtest.h>

#include <set>

namespace agent::connections {
namespace {

class HostAddressesTest : public testing::Test {
protected:
    using Numbers = std::map<std::string, std::uint32_t>;
    static constexpr net::Ipv4Range range{0xC612'0000, 29};  // six addresses

    std::set<std::string> gone;
    HostAddresses own{range, [this](const auto& name) { return !gone.contains(name); }};
};

TEST_F(HostAddressesTest, a_name_keeps_its_number_whatever_a_restored_tree_says) {
    own.add("young", 2);
    own.take_changes();

    EXPECT_TRUE(own.add("young", 4));
    EXPECT_TRUE(own.add("newer", 2));
    EXPECT_TRUE(own.add("primary.db", 0));
    EXPECT_FALSE(own.add("beyond", 7));

    EXPECT_EQ(own.numbers(), (Numbers{{"newer", 6}, {"primary.db", 5}, {"young", 2}}));
    EXPECT_EQ(own.take_changes().size(), 2U);
}

TEST_F(HostAddressesTest, in_a_full_range_only_a_name_that_is_not_needed_loses_its_number) {
    for (std::uint32_t number = 1; number <= 6; ++number) own.add(std::to_string(number), number);
    own.take_changes();
    EXPECT_FALSE(own.add("new", 4));

    gone = {"1", "4"};
    EXPECT_TRUE(own.add("new", 4));

    EXPECT_EQ(
        own.take_changes(),
        (std::vector<AddressChange>{{"4", range.address(4), {}}, {"new", {}, range.address(4)}}));
    EXPECT_TRUE(own.add("v2.new", 0));
    EXPECT_EQ(own.numbers().at("v2.new"), 1U);
}

}  // namespace
}  // namespace agent::connections
