#include "modules/fleet/jobs/own_services.hpp"

#include "tests/modules/fleet/jobs/job_rig.hpp"

#include <gtest/gtest.h>

namespace agent::jobs {
namespace {

using OwnServicesTest = JobRig;

TEST_F(OwnServicesTest, counts_what_others_can_use_and_with_a_time_only_what_was_checked_since) {
    RunningAgent agent(io, {address_of(core)});
    agent.start();
    ASSERT_TRUE(agent.await_settled());
    auto ill = test_service("web", "ill");
    ill.checks = {test_ttl_check()};
    auto dead = test_service("web", "dead");  // Its check has not noticed yet.
    dead.checks.resize(1);
    dead.checks[0].kind = CheckKind::script;
    dead.checks[0].args = {"/bin/sh", "-c", "exit 2"};
    dead.checks[0].interval = std::chrono::hours(1);
    dead.checks[0].initial_status = Health::passing;
    for (const auto& service : {test_service("web", "well"), ill, dead})
        ASSERT_FALSE(agent.add(service));
    ASSERT_TRUE(await([&] {
        return agent.catalog().find_service("web") &&
               agent.catalog().find_service("web")->instances.size() == 3;
    }));
    bool has_run = false;
    checks::CheckRunner runner(io,
                               agent::host::linux_programs(),
                               {},
                               {[&](const auto&, const auto&) { has_run = true; }, {}});
    runner.put(agent.registrar().checks().at("service:dead"));
    const OwnServices find{"host1", agent.registrar(), runner, agent.catalog()};
    const auto since = std::chrono::steady_clock::now();

    EXPECT_EQ(find(std::nullopt).instances.at("web"), 2U);
    EXPECT_EQ(find(since).instances.at("web"), 1U);
    ASSERT_TRUE(await([&] { return has_run; }));
    EXPECT_EQ(find(since).instances.at("web"), 1U);
}

TEST_F(OwnServicesTest, finds_a_named_service_elsewhere_though_it_is_not_registered_here) {
    RunningAgent agent(io, {address_of(core)});
    agent.start();
    ASSERT_TRUE(agent.await_settled());
    ASSERT_FALSE(agent.add(test_service("web", "well")));
    ASSERT_TRUE(await([&] { return agent.catalog().find_service("web") != nullptr; }));
    RunningAgent empty(io, {address_of(core)});
    checks::CheckRunner runner(
        io, agent::host::linux_programs(), {}, {[](const auto&, const auto&) {}, {}});
    const OwnServices find{"host2", empty.registrar(), runner, agent.catalog()};

    EXPECT_EQ(find(std::nullopt, {"db", "web"}).elsewhere, std::set<std::string>{"web"});
}

}  // namespace
}  // namespace agent::jobs
