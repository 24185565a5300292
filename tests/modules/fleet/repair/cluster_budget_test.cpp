#include "modules/fleet/repair/cluster_budget.hpp"

#include <gtest/gtest.h>

namespace agent::repair {
namespace {

TEST(ClusterBudget, a_service_has_one_repair_and_the_hosts_have_their_share) {
    const gate::AllPermits all{
        std::make_shared<gate::HostPermits>(gate::HostPermits{.host = "a", .repairing = {"web"}}),
        std::make_shared<gate::HostPermits>(gate::HostPermits{.host = "b", .unmended = {"db"}})};

    EXPECT_NE(find_obstacle(all, "c", {"web", 5}), "");
    EXPECT_NE(find_obstacle(all, "a", {"web", 5}), "");
    EXPECT_NE(find_obstacle(all, "c", {"api", 1}), "");
    EXPECT_EQ(find_obstacle(all, "a", {"api", 1}), "");
    EXPECT_EQ(find_obstacle(all, "c", {"db", 2}), "");
    EXPECT_NE(find_obstacle(all, "c", {"db", 2, true}), "");
    EXPECT_EQ(find_obstacle(all, "b", {"db", 2, true}), "");
}

}  // namespace
}  // namespace agent::repair
