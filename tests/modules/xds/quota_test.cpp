#include "modules/xds/quota.hpp"

#include <gtest/gtest.h>

#include <list>

namespace agent::xds {
namespace {

TEST(XdsQuota, a_user_at_its_limit_leaves_room_for_others_until_all_are_full) {
    constexpr auto limit = user_limits[static_cast<std::size_t>(Use::streams)];
    Quota quota;
    std::list<Lease> leases;
    for (std::size_t user = 0; user < users_at_their_limits; ++user) {
        const auto name = std::to_string(user);
        EXPECT_TRUE(leases.emplace_back(quota.find(name), Use::streams).resize(limit));
        EXPECT_FALSE(Lease(quota.find(name), Use::streams).resize(1));
        EXPECT_TRUE(Lease(quota.find(name), Use::names).resize(1));
    }
    Lease late(quota.find("late"), Use::streams);
    EXPECT_FALSE(late.resize(1));

    leases.pop_front();
    EXPECT_TRUE(late.resize(limit));
    EXPECT_FALSE(late.resize(limit + 1));
    EXPECT_TRUE(late.resize(limit - 1));
    EXPECT_TRUE(Lease(quota.find("late"), Use::streams).resize(1));
}

}  // namespace
}  // namespace agent::xds
