#include "agent/discovery/gate/gate.hpp"

#include "agent/discovery/expectations/expectation.hpp"
#include "tests/support/deadline_master.hpp"
#include "tests/support/run_until.hpp"
#include "tests/support/running_core.hpp"

#include <gtest/gtest.h>

namespace agent::gate {
namespace {

using coord::run_task;
using coord::run_until;

std::int64_t steady_ms() {
    return std::chrono::steady_clock::now().time_since_epoch() / std::chrono::milliseconds(1);
}

// An agent with the instance "web" of the service web.
struct GateHost {
    GateHost(boost::asio::io_context& io, const coord::RunningCore& core, const std::string& node)
        : client(io, {.connect = "127.0.0.1:" + std::to_string(core.port()), .resume = {}}),
          gate(client,
               catalog,
               {.node = node,
                .clock_ms = [this] { return steady_ms() + clock_step_ms; },
                .deadlines = &master.keeper}) {
        client.on_state([this](auto state) { gate.on_session_state(state); });
        gate.subscribe([this](const auto& now) { planned = now; });
        catalog.start();
        gate.start();
        client.start();
        InstanceRecord record;
        record.service.name = record.service.id = "web";
        record.node = node;
        run_task(io, client.ensure_path("/services/web")).value();
        path = instance_path("web", "web", node);
        (void)run_task(io, client.create(path, encode(record), coord::CreateMode::persistent));
        NodeRecord host;
        host.name = node;
        run_task(io, client.ensure_path(std::string(nodes_root))).value();
        (void)run_task(io,
                       client.create(node_path(node), encode(host), coord::CreateMode::persistent));
        EXPECT_TRUE(run_until(io, [this] { return planned != nullptr; }));
    }
    ~GateHost() {
        master.keeper.stop();
        catalog.stop();
        client.abandon();
    }

    std::int64_t clock_step_ms = 0;
    coord::Client client;
    catalog::Catalog catalog{client};
    DeadlineMaster master{client};
    Gate gate;
    std::shared_ptr<const PlannedWork> planned;
    std::string path;
};

class Gates : public testing::Test {
protected:
    Answer take(GateHost& host) { return run_task(io, host.gate.take(request)).answer; }
    bool is_soon_out(const std::string& host, bool is_out) {
        return run_until(io, [&] {
            return (second.planned->find_instance(host, "web", "web", steady_ms()) != nullptr) ==
                   is_out;
        });
    }

    coord::RunningCore core;
    boost::asio::io_context io;
    GateHost first{io, core, "host/1"};
    GateHost second{io, core, "host2"};
    Request request{.permit = {.holder = "job 1", .is_whole_host = true}};
};

TEST_F(Gates, of_two_that_ask_at_once_one_passes) {
    std::vector<Answer> answers;
    const auto ask = [&](GateHost& host) -> coord::Task<void> {
        const auto verdict = co_await host.gate.take(request);
        answers.push_back(verdict.answer);
    };
    coord::spawn(io, "first", ask(first));
    coord::spawn(io, "second", ask(second));

    ASSERT_TRUE(run_until(io, [&] { return answers.size() == 2; }));
    EXPECT_EQ(std::count(answers.begin(), answers.end(), Answer::go), 1);
}

TEST_F(Gates, minds_the_expected_number) {
    const auto path = expectations::expectation_path("web");
    run_task(io, second.client.ensure_path(path)).value();
    run_task(io, second.client.set_data(path, expectations::encode({.commanded = 3}))).value();
    run_task(io, first.client.sync(path)).value();

    EXPECT_EQ(take(first), Answer::wait);
}

TEST_F(Gates, the_unreachable_instance_goes_and_the_other_stays) {
    NodeRecord of_clients;
    of_clients.name = "host3";
    of_clients.problems = {
        {.name = "instance_unreachable", .text = "x", .about = "host2", .since_ms = steady_ms()}};
    run_task(
        io,
        first.client.create(node_path("host3"), encode(of_clients), coord::CreateMode::persistent))
        .value();

    EXPECT_EQ(take(first), Answer::wait);
    EXPECT_EQ(take(second), Answer::go);
}

TEST_F(Gates, the_last_instance_stays_for_a_while_after_the_others_were_lost) {
    const auto path = expectations::expectation_path("web");
    run_task(io, first.client.remove(second.path)).value();
    run_task(io, first.client.ensure_path(path)).value();
    const auto answer_with = [&](const expectations::Expectation& record) {
        run_task(io, first.client.set_data(path, expectations::encode(record))).value();
        return take(first);
    };
    const auto now_ms = steady_ms();

    EXPECT_EQ(answer_with({.lost_ms = now_ms, .lost_on = "host2"}), Answer::wait);
    EXPECT_EQ(answer_with({.lost_ms = now_ms - 3'600'000, .lost_on = "host2"}), Answer::go);
    EXPECT_EQ(answer_with({.commanded = 1, .lost_ms = now_ms, .lost_on = "host2"}), Answer::go);
    EXPECT_EQ(answer_with({.lost_ms = now_ms, .lost_on = "host/1"}), Answer::go);
}

TEST_F(Gates, a_drain_of_another_host_holds_a_permit_until_its_instances_are_out) {
    request.permit = {.holder = "drain", .work = Work::drain, .is_whole_host = true};
    request.permit.drained_host = "host2";
    ASSERT_EQ(take(first), Answer::go);
    first.gate.release_when_out("drain");

    request.permit.drained_host = "host/1";
    EXPECT_EQ(take(second), Answer::wait);
    EXPECT_EQ(second.planned->find_service("web", steady_ms()), nullptr);
    EXPECT_EQ(first.gate.own().permits.size(), 1U);

    run_task(io, second.client.remove(second.path)).value();
    EXPECT_TRUE(run_until(io, [&] { return first.gate.own().permits.empty(); }));
}

TEST_F(Gates, a_permit_ends_with_its_release_its_deadline_or_its_session) {
    ASSERT_EQ(take(first), Answer::go);
    EXPECT_TRUE(is_soon_out("host/1", true));
    EXPECT_EQ(take(second), Answer::wait);
    first.gate.release("job 1");
    EXPECT_TRUE(is_soon_out("host/1", false));

    ASSERT_EQ(take(first), Answer::go);
    EXPECT_TRUE(first.gate.renew("job 1", std::chrono::milliseconds(1)));
    EXPECT_TRUE(run_until(io, [&] { return first.gate.own().permits.empty(); }));
    EXPECT_FALSE(first.gate.renew("job 1", std::chrono::seconds(1)));

    ASSERT_EQ(take(first), Answer::go);
    EXPECT_TRUE(is_soon_out("host/1", true));
    run_task(io, first.client.close(std::chrono::seconds(5)));
    EXPECT_TRUE(is_soon_out("host/1", false));
    EXPECT_EQ(take(second), Answer::go);
}

TEST_F(Gates, a_permit_keeps_its_length_when_the_clock_steps) {
    ASSERT_EQ(take(first), Answer::go);
    ASSERT_TRUE(is_soon_out("host/1", true));
    const auto read_end = [&] { return second.planned->hosts.at(0)->permits.at(0).until_ms; };
    const auto until_ms = read_end();

    for (const auto step_ms : {86'400'000, 3'600'000}) {
        second.clock_step_ms = std::int64_t{2} * step_ms;
        first.clock_step_ms = step_ms;
        EXPECT_EQ(take(second), Answer::wait);
        EXPECT_TRUE(
            run_until(io, [&] { return std::abs(read_end() - until_ms - step_ms) < 60'000; }));
    }
}

TEST_F(Gates, the_master_ends_the_permit_of_a_host_that_does_not_come_back) {
    request.permit.reboots = true;
    request.lasts = std::chrono::hours(1);
    ASSERT_EQ(take(first), Answer::go);
    ASSERT_TRUE(is_soon_out("host/1", true));
    run_task(io, first.client.close(std::chrono::seconds(5)));
    second.master.booted_ms = steady_ms() + 86'400'000;
    second.clock_step_ms = 86'400'000;
    second.master.keeper.begin();
    ASSERT_TRUE(run_until(
        io, [&] { return second.planned->hosts.at(0)->permits.at(0).deadline.at.has_value(); }));
    EXPECT_EQ(take(second), Answer::wait);

    second.master.skipped += std::chrono::hours(1);

    EXPECT_TRUE(run_until(io, [&] { return second.planned->hosts.empty(); }));
}

TEST_F(Gates, the_permit_of_a_reboot_outlasts_the_session_and_is_inherited) {
    request.permit.reboots = true;
    ASSERT_EQ(take(first), Answer::go);
    run_task(io, first.client.close(std::chrono::seconds(5)));
    EXPECT_EQ(take(second), Answer::wait);

    GateHost rebooted(io, core, "host/1");
    EXPECT_TRUE(run_until(io, [&] { return rebooted.gate.renew("job 1", request.lasts); }));
    rebooted.gate.release("job 1");
    EXPECT_TRUE(is_soon_out("host/1", false));
}

TEST_F(Gates, who_waits_does_not_go_when_the_other_instance_vanishes) {
    ASSERT_EQ(take(first), Answer::go);
    int told = 0;
    const auto waiting = [&](const auto&) {
        if (++told > 1) return first.catalog.find_service("web")->instances.size() > 1 || told < 4;
        coord::spawn(io, "vanish", [&]() -> coord::Task<void> {
            (void)co_await first.client.remove(first.path);
            first.gate.release("job 1");
        });
        return true;
    };

    EXPECT_EQ(run_task(io, second.gate.wait(request, std::chrono::minutes(1), waiting)).answer,
              Answer::wait);
}

TEST_F(Gates, what_is_forced_is_warned_and_holds_a_permit) {
    ASSERT_EQ(take(second), Answer::go);
    request.is_forced = true;

    const auto verdict = run_task(io, first.gate.take(request));

    EXPECT_TRUE(verdict.may_go());
    EXPECT_NE(verdict.why, "");
    EXPECT_TRUE(is_soon_out("host/1", true));
}

TEST_F(Gates, without_the_core_only_what_is_forced_goes) {
    run_task(io, first.client.close(std::chrono::seconds(5)));
    EXPECT_EQ(take(first), Answer::unknown);

    request.is_forced = true;
    EXPECT_EQ(take(first), Answer::go);
}

}  // namespace
}  // namespace agent::gate
