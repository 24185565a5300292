#include "agent/discovery/gate/planned_work.hpp"

#include <gtest/gtest.h>

namespace agent::gate {
namespace {

PlannedWork plan_on_host1(Permit permit) {
    permit.instances = {{"web", "a"}, {"db", "b", false}};
    permit.until_ms = 100;
    return {{std::make_shared<HostPermits>(HostPermits{"host1", {std::move(permit)}})}};
}

TEST(PlannedWork, covers_what_served_until_the_deadline) {
    const auto planned = plan_on_host1({});

    EXPECT_NE(planned.find_instance("host1", "web", "a", 99), nullptr);
    EXPECT_NE(planned.find_service("WEB", 99), nullptr);
    EXPECT_EQ(planned.find_instance("host1", "web", "a", 100), nullptr);
    EXPECT_EQ(planned.find_instance("host1", "web", "other", 99), nullptr);
    EXPECT_EQ(planned.find_instance("host0", "web", "a", 99), nullptr);
    EXPECT_EQ(planned.find_service("db", 99), nullptr);
}

TEST(PlannedWork, a_whole_host_has_new_ids_too_but_is_away_only_for_a_reboot) {
    const auto planned = plan_on_host1({.is_whole_host = true});

    EXPECT_NE(planned.find_instance("host1", "web", "other", 99), nullptr);
    EXPECT_EQ(planned.find_instance("host1", "db", "b", 99), nullptr);
    EXPECT_EQ(planned.find_reboot("host1", 99), nullptr);
    EXPECT_NE(plan_on_host1({.reboots = true}).find_reboot("host1", 99), nullptr);
}

TEST(PlannedWork, a_repair_is_not_planned) {
    EXPECT_EQ(plan_on_host1({.work = Work::repair}).find_service("web", 99), nullptr);
}

}  // namespace
}  // namespace agent::gate
