#include "modules/containers/followed_containers.hpp"

#include "agent/base/model/check.hpp"
#include "agent/base/model/service.hpp"
#include "modules/containers/container.hpp"

#include <gtest/gtest.h>

#include <chrono>
#include <cstdint>
#include <map>
#include <string>
#include <utility>
#include <vector>

namespace {

using agent::containers::Container;
using agent::containers::ContainerNews;
using agent::containers::PortState;

// Plays the registrar and the ports.
struct ContainersFollowed : testing::Test {
    using Outputs = std::map<std::string, std::string>;  // by service id; empty: it passes

    void take(const ContainerNews& news) {
        followed.take(news,
                      now_ms + step_ms,
                      std::chrono::steady_clock::time_point(std::chrono::milliseconds(now_ms)));
        probe();
    }
    void put() { take({.changed = {web}}); }
    void wait(std::int64_t ms) {
        now_ms += ms;
        take({});
    }
    void probe() {
        carry_out();
        std::erase_if(probes, [&](const auto& one) { return !followed.take(one, port); });
        carry_out();
    }
    void carry_out() {
        const auto orders = followed.take_orders();
        probes.insert(probes.end(), orders.probes.begin(), orders.probes.end());
        for (const auto& order : orders.services) {
            if (order.definition) ports[order.id] = order.definition->port;
            failure = order.failure;
            if (order.status)
                outputs[order.id] = order.status->output;
            else
                outputs.erase(order.id);
            has_been_out = has_been_out || !order.status || !order.status->output.empty();
        }
    }
    // As Docker reports it.
    void crash_and_restart(std::int64_t after_ms) {
        web.finished_ms = now_ms += after_ms;
        web.status = "restarting";
        web.exit_code = 3;
        ++web.restart_count;
        put();
        web.started_ms = now_ms += 100;
        web.status = "running";
        put();
    }
    void restore(const std::string& id) {
        agent::ServiceDefinition service;
        service.id = id;
        service.port = 32000;
        followed.restore(service, {agent::Health::passing, ""});
        outputs[id] = "";
    }
    [[nodiscard]] static Outputs only(const std::string& output) { return {{"web1", output}}; }

    std::int64_t now_ms = 1'000'000;
    std::int64_t step_ms = 0;  // of the time of day
    Container web{.id = "1",
                  .name = "web1",
                  .labels = {{"roster.name", "web"}},
                  .status = "running",
                  .started_ms = now_ms,
                  .ports = {{80, false, true, "", 32000}}};
    agent::containers::FollowedContainers followed{{{}, "host1", "10.0.0.1"}};
    PortState port = PortState::open;
    std::vector<agent::containers::PortProbe> probes;
    Outputs outputs;
    std::map<std::string, int> ports;
    std::string failure;
    bool has_been_out = false;
};

TEST_F(ContainersFollowed, those_that_an_empty_list_lacks_stay_while_they_accept_connections) {
    followed = agent::containers::FollowedContainers({{}, "host1", "10.0.0.1"},
                                                     agent::config::GuardConfig());
    auto second = web;
    second.id = "2";
    second.name = "web2";
    second.ports[0].host_port = 32001;
    const Outputs both{{"web1", ""}, {"web2", ""}};
    const auto lose_both = [&] {
        port = PortState::open;
        take({.changed = {web, second}});
        EXPECT_TRUE(followed.problems().empty());
        take({.is_whole = true});
        EXPECT_EQ(outputs, both);
        EXPECT_EQ(followed.problems().at(0).name, "source_shrunk");
    };

    lose_both();
    lose_both();
    wait(600'000);
    EXPECT_EQ(outputs, Outputs());

    lose_both();
    port = PortState::closed;
    probe();
    EXPECT_EQ(outputs, Outputs());
    EXPECT_TRUE(followed.problems().empty());
}

TEST_F(ContainersFollowed, a_container_passes_when_it_is_healthy_and_listens) {
    port = PortState::closed;
    web.health = "starting";
    put();
    EXPECT_TRUE(outputs.at("web1").starts_with("starting"));
    web.health = "healthy";
    put();
    EXPECT_TRUE(outputs.at("web1").starts_with("starting"));
    port = PortState::open;
    probe();
    EXPECT_EQ(outputs, only(""));
    web.health = "reset";
    put();
    EXPECT_NE(outputs, only(""));
    web.health = "unhealthy";
    web.health_output = "no disk";
    put();
    EXPECT_EQ(outputs, only("unhealthy: no disk"));
}

TEST_F(ContainersFollowed, one_whose_listener_has_died_is_out_until_its_port_replies_again) {
    put();
    for (const auto& [found, passes] : {std::pair(PortState::unclear, true),
                                        {PortState::closed, false},
                                        {PortState::unclear, false},
                                        {PortState::open, true}}) {
        port = found;
        probe();
        EXPECT_EQ(outputs == only(""), passes);
    }
}

TEST_F(ContainersFollowed, one_that_has_left_its_last_network_is_out) {
    port = PortState::unclear;
    web.network_mode = "bridge";
    put();
    EXPECT_NE(outputs.at("web1"), "");
    web.addresses = {{"podman", "10.88.0.2"}};
    put();
    EXPECT_EQ(outputs, only(""));
}

TEST_F(ContainersFollowed, one_whose_check_cannot_run_is_out_and_names_the_label) {
    web.labels["roster.check"] = "health";
    put();
    EXPECT_TRUE(outputs.at("web1").starts_with("label roster.check"));
}

TEST_F(ContainersFollowed, a_port_that_this_host_cannot_try_keeps_nobody_out) {
    port = PortState::unclear;
    put();
    take({.fault = "away"});
    EXPECT_EQ(outputs, only(""));
}

TEST_F(ContainersFollowed, one_that_is_told_to_stop_is_out_at_once_and_goes_without_a_failure) {
    put();
    web.told_to_stop_ms = now_ms + 1;
    put();
    EXPECT_EQ(outputs, only("stopping"));
    web.status = "exited";
    web.exit_code = 1;
    put();
    EXPECT_EQ(outputs, Outputs());
    EXPECT_EQ(failure, "");
}

TEST_F(ContainersFollowed, one_that_somebody_has_deregistered_comes_back) {
    put();
    outputs.clear();
    followed.order_again([&](const auto& id) { return !outputs.contains(id); });
    carry_out();
    EXPECT_EQ(outputs, only(""));
}

TEST_F(ContainersFollowed, one_that_ignores_the_signal_comes_back) {
    web.told_to_stop_ms = now_ms + 1;
    put();
    wait(300'001);
    EXPECT_EQ(outputs, only(""));
}

TEST_F(ContainersFollowed, the_time_to_stop_keeps_its_length_when_the_clock_steps) {
    web.told_to_stop_ms = now_ms;
    put();
    step_ms = 86'400'000;
    wait(299'000);
    EXPECT_EQ(outputs, only("stopping"));
    step_ms = -86'400'000;
    wait(1000);
    EXPECT_EQ(outputs, only(""));
}

TEST_F(ContainersFollowed, a_crash_is_a_failure_and_a_kill_for_memory_stays) {
    put();
    web.status = "exited";
    web.exit_code = 137;
    web.is_oom_killed = true;
    web.ports.front().host_port = 0;
    put();
    EXPECT_EQ(outputs, only("killed: out of memory"));
    EXPECT_EQ(ports.at("web1"), 32000);
    web.is_oom_killed = false;
    put();
    EXPECT_EQ(outputs, Outputs());
    EXPECT_EQ(failure, "its container ended: exit code 137");
}

TEST_F(ContainersFollowed, only_short_runs_in_a_row_are_a_loop) {
    put();
    crash_and_restart(500);
    EXPECT_EQ(outputs, only(""));
    crash_and_restart(500);
    EXPECT_EQ(outputs, only("restarts in a loop: exit code 3"));
    wait(10'000);
    EXPECT_EQ(outputs, only(""));
    crash_and_restart(60'000);
    EXPECT_EQ(outputs, only(""));
}

TEST_F(ContainersFollowed, a_restart_of_the_agent_removes_only_what_has_gone) {
    restore("web1");
    take({.fault = "away"});
    take({.is_whole = true, .changed = {web}});
    EXPECT_FALSE(has_been_out);

    restore("gone");
    take({.is_whole = true, .changed = {web}, .fault = "one container cannot be read"});
    EXPECT_TRUE(outputs.contains("gone"));
    take({.is_whole = true, .changed = {web}});
    EXPECT_EQ(outputs, only(""));
}

TEST_F(ContainersFollowed, while_the_engine_is_away_the_port_decides) {
    put();
    take({.fault = "away"});
    EXPECT_EQ(outputs, only(""));
    EXPECT_EQ(followed.problems().at(0).name, "container_engine_away");
    port = PortState::unclear;
    probe();
    EXPECT_NE(outputs, only(""));
    port = PortState::open;
    take({.is_whole = true, .changed = {web}});
    EXPECT_EQ(outputs, only(""));
    EXPECT_TRUE(followed.problems().empty());
}

TEST_F(ContainersFollowed, a_second_container_with_the_same_id_waits_for_the_first) {
    put();
    web.id = "2";
    web.ports.front().host_port = 32001;
    put();
    EXPECT_EQ(ports.at("web1"), 32000);
    EXPECT_EQ(followed.problems().at(0).name, "container_refused");
    take({.gone = {"1"}});
    EXPECT_EQ(ports.at("web1"), 32001);
    EXPECT_EQ(outputs, only(""));
    EXPECT_TRUE(followed.problems().empty());
}

}  // namespace
