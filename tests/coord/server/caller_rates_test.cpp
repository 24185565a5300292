#include "coord/server/caller_rates.hpp"

#include <gtest/gtest.h>

#include <chrono>
#include <optional>
#include <string>

namespace coord {
namespace {

TEST(CallerRates, connections_of_one_account_share_its_limit_until_that_is_removed) {
    std::optional<unsigned> limit = 2;
    CallerRates rates(
        [&](const std::string& account) { return account == "user 33" ? limit : std::nullopt; });
    const CallerRate::Time now{std::chrono::hours(1)};
    const auto one = rates.find("user 33");
    const auto other = rates.find("user 33");

    EXPECT_FALSE(one->count(true, 0, now));
    EXPECT_FALSE(other->count(false, 0, now));
    EXPECT_EQ(one->count(true, 0, now), now + std::chrono::milliseconds(500));
    for (int i = 0; i < 10; ++i) EXPECT_FALSE(rates.find("10.0.0.1")->count(true, 0, now));

    limit.reset();
    rates.tick(now);
    EXPECT_FALSE(one->count(true, 0, now));
}

}  // namespace
}  // namespace coord
