#include "agent/discovery/gate/permit.hpp"

#include <gtest/gtest.h>

namespace agent::gate {
namespace {

TEST(Permit, survives_its_znode) {
    const HostPermits held{"host1",
                           {{"job 1",
                             Work::push,
                             "root",
                             "site",
                             {{"web", "a", false}},
                             true,
                             true,
                             0,
                             1'800'000'000'000}},
                           {"db"},
                           {"api"}};

    EXPECT_EQ(decode_permits("host1", encode(held)).value, held);
}

TEST(Permit, a_turn_of_the_earlier_release_is_a_permit) {
    const auto held = decode_permits("old", R"({"repairing":["web"]})").value.value();

    ASSERT_EQ(held.permits.size(), 1U);
    EXPECT_EQ(held.permits[0].work, Work::repair);
    EXPECT_EQ(held.permits[0].instances[0].service, "web");
}

TEST(Permit, what_is_malformed_or_too_much_is_refused) {
    EXPECT_FALSE(decode_permits("a", R"({"permits":7})").value);
    EXPECT_FALSE(
        decode_permits("a", encode({.permits = std::vector<Permit>(permits_max + 1)})).value);
}

}  // namespace
}  // namespace agent::gate
