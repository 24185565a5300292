#include "modules/fleet/repair/repairer.hpp"

#include "tests/support/run_until.hpp"
#include "tests/support/running_core.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace agent::repair {
namespace {

using std::chrono::milliseconds;
using testing::ElementsAre;

constexpr RepairConfig quick_budget{.pause = milliseconds(5), .share_percent = 100};

// A host with an instance of web, whose unit and check the test sets.
struct Ward {
    Ward(boost::asio::io_context& io, const std::string& core, const std::string& node)
        : client(io, {.connect = core, .resume = {}}),
          gate(client,
               catalog,
               {.node = node,
                .clock_ms = [] { return 0; },
                .is_down = [](const auto&) { return true; }}),
          repairer(client, gate, hooks(node), quick_budget) {
        set("active", Health::passing);
        client.on_state([this](auto state) {
            gate.on_session_state(state);
            repairer.on_session_state(state);
        });
        repairer.start();
    }
    void set(const std::string& state, Health health) {
        unit.active_state = state;
        check.definition.id = "http";
        check.status = {health, "500"};
    }
    RepairHooks hooks(const std::string& node) {
        const config::Repairable web{
            "web", "web", "web.service", {"http"}, {{"web", "http", "restart"}}};
        return {.node = node,
                .session_timeout = session_timeout,
                .list = [web] { return std::vector{web}; },
                .read =
                    [this](const auto&) {
                        ++looks;
                        return Observations{{check}, &unit};
                    },
                .examine = [this](const auto&) { return examine(); },
                .count_hosts = [] { return 10U; },
                .common_cause = [this] { return common_cause; },
                .act = [this](const auto&, const auto&) { return restart(); },
                .note = [this](const auto& entry) { steps.push_back(entry.what); },
                .look_every = milliseconds(5)};
    }
    [[nodiscard]] coord::Task<diagnosis::Sighting> examine() const {
        diagnosis::Sighting saw;
        diagnosis::look_at(unit, saw);
        co_return saw;
    }
    coord::Task<coord::Fallible> restart() {
        ++restarts;
        set(after_restart, after_restart == "active" ? Health::passing : Health::critical);
        co_return coord::Fallible();
    }
    [[nodiscard]] bool has(const std::string& step) const {
        return std::find(steps.begin(), steps.end(), step) != steps.end();
    }

    static constexpr milliseconds session_timeout{1000};
    host::Unit unit;
    Check check;
    std::string after_restart = "active";
    std::string common_cause;
    int looks = 0;
    int restarts = 0;
    std::vector<std::string> steps;
    coord::Client client;
    catalog::Catalog catalog{client};
    gate::Gate gate;
    Repairer repairer;
};

class Repairers : public testing::Test {
protected:
    void connect(Ward& ward) {
        ward.client.start();
        ASSERT_TRUE(coord::run_task(io, ward.client.exists("/")));
    }
    void await(const Ward& ward, const std::string& step) {
        ASSERT_TRUE(coord::run_until(io, [&] { return ward.has(step); })) << step;
    }
    void let_it_look(const Ward& ward) {
        ASSERT_TRUE(
            coord::run_until(io, [&, until = ward.looks + 30] { return ward.looks > until; }));
    }

    coord::RunningCore core;
    boost::asio::io_context io;
    Ward first{io, "127.0.0.1:" + std::to_string(core.port()), "host1"};
    Ward second{io, "127.0.0.1:" + std::to_string(core.port()), "host2"};
};

TEST_F(Repairers, a_unit_that_has_failed_is_restarted_and_the_journal_has_each_step) {
    connect(first);
    first.set("failed", Health::critical);

    await(first, "repaired");

    EXPECT_THAT(first.steps, ElementsAre("repair started", "repaired"));
}

TEST_F(Repairers, an_observer_says_once_what_it_would_do) {
    connect(first);
    first.repairer.configure({.observe = true, .pause = milliseconds(5)});
    first.set("failed", Health::critical);

    await(first, "would repair");
    let_it_look(first);

    EXPECT_THAT(first.steps, ElementsAre("would repair"));
    EXPECT_EQ(first.restarts, 0);
}

TEST_F(Repairers, a_restart_that_makes_it_worse_spares_the_other_instances) {
    connect(first);
    connect(second);
    first.after_restart = "failed";
    first.set("active", Health::critical);
    await(first, "repair failed");
    EXPECT_EQ(first.restarts, 3);
    EXPECT_NE(first.repairer.find_tried("web"), "");
    EXPECT_NE(first.repairer.find_other_failure([](const auto&) { return false; }), "");

    second.set("active", Health::critical);
    await(second, "repair waits");
    let_it_look(second);
    EXPECT_EQ(second.restarts, 0);

    first.set("active", Health::passing);
    await(second, "repaired");
    EXPECT_EQ(first.repairer.find_tried("web"), "");
    EXPECT_FALSE(first.has("repaired")) << "a person has mended it";
}

TEST_F(Repairers, a_restart_by_a_person_during_an_attempt_is_not_credited) {
    connect(first);
    first.after_restart = "activating";
    first.set("failed", Health::critical);
    await(first, "repair started");
    first.repairer.configure({.pause = std::chrono::minutes(1)});
    first.set("active", Health::critical);
    let_it_look(first);

    first.set("activating", Health::critical);
    let_it_look(first);
    first.set("active", Health::passing);
    let_it_look(first);

    EXPECT_THAT(first.steps, ElementsAre("repair started"));
}

TEST_F(Repairers, an_instance_that_fails_again_and_again_is_given_up) {
    connect(first);

    ASSERT_TRUE(coord::run_until(io, [&] {
        if (first.steps.empty() || first.steps.back() == "repaired")
            first.set("failed", Health::critical);
        return first.has("repair failed");
    }));

    EXPECT_EQ(first.restarts, 3);
}

TEST_F(Repairers, a_failed_check_waits_while_a_common_cause_is_suspected) {
    connect(first);
    first.common_cause = "the network";
    first.set("active", Health::critical);
    await(first, "repair waits");
    let_it_look(first);
    EXPECT_EQ(first.restarts, 0);

    first.common_cause.clear();
    await(first, "repaired");
}

TEST_F(Repairers, without_the_core_only_evident_faults_are_repaired) {
    first.set("failed", Health::critical);
    second.set("active", Health::critical);

    await(first, "repaired");
    await(second, "repair waits");
    let_it_look(second);

    EXPECT_EQ(second.restarts, 0);
}

}  // namespace
}  // namespace agent::repair
