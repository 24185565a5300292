#include "agent/discovery/checks/flap_watch.hpp"

#include "agent/base/host/programs.hpp"
#include "agent/base/model/check.hpp"
#include "agent/base/model/service.hpp"
#include "agent/discovery/checks/check_runner.hpp"
#include "agent/discovery/gate/permit.hpp"
#include "agent/discovery/gate/planned_work.hpp"
#include "tests/support/run_until.hpp"
#include "tests/support/running_agent.hpp"
#include "tests/support/running_core.hpp"

#include <boost/asio/io_context.hpp>
#include <gtest/gtest.h>

#include <chrono>
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

namespace agent::checks {
namespace {

class FlapWatchTest : public testing::Test {
protected:
    void SetUp() override {
        agent.catalog().subscribe([this](const auto& published) { watch.publish(*published); });
        watch.start();
        agent.start();
        ASSERT_TRUE(agent.await_settled());
    }
    // The id of its check is its own.
    void add(const std::string& id, CheckKind kind = CheckKind::systemd) {
        auto service = test_service("web", id);
        auto& check = service.checks.emplace_back();
        check.id = id;
        check.kind = kind;
        check.initial_status = Health::passing;
        if (kind == CheckKind::ttl)
            check.ttl = std::chrono::hours(1);
        else
            check.systemd = "web.service";
        ASSERT_FALSE(agent.add(service));
    }
    void toggle(const std::string& id, const std::vector<std::string>& outputs) {
        for (int i = 0; i < 3; ++i) {
            for (const auto& output : outputs)
                agent.registrar().set_check_status(id, {Health::critical, output});
            agent.registrar().set_check_status(id, {Health::passing, {}});
        }
    }
    // Waits until these are all that flap.
    bool flap(const std::vector<std::string>& ids) {
        return coord::run_until(io, [&] {
            std::vector<std::string> found;
            for (const auto& problem : watch.problems()) found.push_back(problem.about);
            return found == ids;
        });
    }
    bool becomes(const std::string& id, Health health) {
        return coord::run_until(io, [&] { return agent.registrar().service_health(id) == health; });
    }

    coord::RunningCore core{quick_core()};
    boost::asio::io_context io;
    RunningAgent agent{io, {address_of(core)}};
    CheckRunner runner{io, host::linux_programs(), {}, {}};
    FlapWatch watch{
        io,
        agent.registrar(),
        {runner, agent.catalog(), [] { return std::int64_t{1}; }, std::chrono::hours(1)}};
};

TEST_F(FlapWatchTest, planned_restarts_drains_and_reloads_are_no_flapping) {
    for (const auto* id : {"crashes", "restarts", "drained", "permitted", "reloads", "closes"})
        add(id);
    const auto drained = coord::run_task(io, agent.registrar().drain({"", "drained"}, Drain()));
    ASSERT_FALSE(drained);
    gate::Permit permit;
    permit.work = gate::Work::restart;
    permit.until_ms = 2;
    permit.instances = {{"web", "permitted"}};
    permit.instances[0].served = true;
    const auto held = std::make_shared<gate::HostPermits>();
    held->host = "host1";
    held->permits = {permit};
    watch.publish(gate::PlannedWork{{held}});

    toggle("restarts", {"deactivating", "failed: exit-code 143"});
    for (const auto* id : {"drained", "permitted", "crashes"}) toggle(id, {"activating: signal 9"});
    auto& registrar = agent.registrar();
    for (int i = 0; i < 3; ++i) {
        for (const auto* id : {"reloads", "closes"})
            registrar.set_seen_port(id,
                                    {.was_open = true, .closed_ms = 1, .has_just_closed = true});
        registrar.set_seen_port("closes", {.was_open = true, .closed_ms = 1});
        for (const auto* id : {"reloads", "closes"})
            registrar.set_seen_port(id, {.was_open = true});
    }

    EXPECT_TRUE(flap({"closes", "crashes"}));
}

TEST_F(FlapWatchTest, an_instance_stays_out_over_its_registrations_but_only_while_another_serves) {
    add("steady");
    for (int i = 0; i < 3; ++i) {
        add("crashes");
        agent.registrar().report_failure("crashes", "its program ended");
        ASSERT_FALSE(agent.remove("crashes"));
    }
    ASSERT_TRUE(flap({"crashes"}));

    add("crashes");
    EXPECT_TRUE(becomes("crashes", Health::critical));
    ASSERT_FALSE(agent.remove("steady"));
    EXPECT_TRUE(becomes("crashes", Health::passing));
}

TEST_F(FlapWatchTest, the_cause_is_an_exit_code_that_comes_late_but_not_that_of_a_planned_stop) {
    add("crashes");
    auto& registrar = agent.registrar();

    toggle("crashes", {"failed: signal 9"});
    registrar.set_seen_port("crashes", {.was_open = true, .closed_ms = 1, .has_just_closed = true});
    registrar.set_seen_port("crashes", {.was_open = true, .closed_ms = 1});
    toggle("crashes", {"activating: exit-code 47"});
    registrar.set_seen_port("crashes", {.was_open = true});
    toggle("crashes", {"deactivating", "deactivating: exit-code 143", "failed: exit-code 143"});

    ASSERT_TRUE(flap({"crashes"}));
    const auto text = watch.problems().front().text;
    EXPECT_NE(text.find("4 failures"), std::string::npos) << text;
    EXPECT_TRUE(text.ends_with("exit-code 47")) << text;
}

TEST_F(FlapWatchTest, a_program_that_toggles_its_check_stays_in) {
    add("steady");
    add("toggles", CheckKind::ttl);
    add("crashes");

    toggle("toggles", {""});
    toggle("crashes", {"failed: signal 9"});

    ASSERT_TRUE(flap({"crashes", "toggles"}));
    ASSERT_TRUE(becomes("crashes", Health::critical));
    EXPECT_EQ(agent.registrar().service_health("toggles"), Health::passing);
}

TEST_F(FlapWatchTest, a_check_of_the_node_flaps_without_a_service) {
    ASSERT_FALSE(coord::run_task(
        io, agent.registrar().register_check(test_ttl_check("uplink"), Source::api)));
    agent.registrar().set_check_status("uplink", {Health::passing, {}});

    toggle("uplink", {"down"});

    ASSERT_TRUE(flap({""}));
    EXPECT_EQ(watch.problems().front().service, "");
}

}  // namespace
}  // namespace agent::checks
