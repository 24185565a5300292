#include "agent/status/overview/host_watch.hpp"

#include "coord/base/awaited.hpp"
#include "coord/proto/error.hpp"
#include "tests/support/run_until.hpp"

#include <gtest/gtest.h>

namespace agent::overview {
namespace {

Clients find_clients_here(const std::vector<InstanceAddress>& instances, const std::string& node) {
    return find_clients(host::linux_network(), instances, node);
}

TEST(HostWatch, publishes_conditions_once_and_answers) {
    boost::asio::io_context io;
    std::vector<Conditions> published;
    Problems of_parts{{"sink_failing", "sinks fail: edge"}};
    HostWatch host(
        io,
        host::linux_threads(),
        host::linux_disks(),
        {.node = "host1",
         .version = "0.3.0",
         .data_dir = "/tmp",
         .find_clients = find_clients_here,
         .clock_ms = [] { return 1; },
         .clock_ahead_ms = [] { return -90'000; },
         .metrics = [] { return std::vector<coord::Metric>(); },
         .problems = [&] { return of_parts; },
         .publish = [&](const auto& problems) { published.push_back(sum_up(problems)); }});

    host.start();
    ASSERT_TRUE(coord::run_until(io, [&] { return !published.empty(); }));
    const auto facts = coord::run_task(io, host.ask());
    coord::run_task(io, host.find_full_disk());

    EXPECT_EQ(published.size(), 1U) << "nothing has changed";
    EXPECT_EQ(published[0].at("clock_wrong"), "its clock is behind the core's");
    EXPECT_EQ(published[0].at("sink_failing"), "sinks fail: edge");
    EXPECT_EQ(facts.node, "host1");
    EXPECT_EQ(facts.clock_behind_ms, 90'000);
    EXPECT_EQ(facts.clock_ahead_ms, 0);
    EXPECT_FALSE(facts.disks.empty());

    of_parts.clear();
    ASSERT_TRUE(coord::run_until(io, [&] { return published.size() == 2; }));
    EXPECT_FALSE(published[1].contains("sink_failing"));
}

TEST(HostWatch, many_questions_for_a_full_disk_share_the_metrics) {
    boost::asio::io_context io;
    int readings = 0;
    const auto read_metrics = [&] {
        ++readings;
        return std::vector<coord::Metric>{
            {.name = "roster_raft_disk_full", .help = {}, .value = 1}};
    };
    HostWatch host(io,
                   host::linux_threads(),
                   host::linux_disks(),
                   {.node = "host1",
                    .version = {},
                    .data_dir = "/tmp",
                    .find_clients = find_clients_here,
                    .clock_ms = [] { return 1; },
                    .clock_ahead_ms = [] { return 0; },
                    .metrics = read_metrics,
                    .problems = [] { return Problems(); },
                    .publish = [](const auto&) {}});

    for (int i = 0; i < 100; ++i) EXPECT_NE(coord::run_task(io, host.find_full_disk()), "");

    EXPECT_LT(readings, 50);
}

TEST(HostWatch, tries_a_write_only_if_asked_and_shows_a_refusal) {
    boost::asio::io_context io;
    int tries = 0;
    bool has_looked = false;
    OwnState shown;
    const auto refuse = [&]() -> coord::Task<coord::Error> {
        ++tries;
        co_return coord::Errc::system_error;
    };
    HostWatch host(io,
                   host::linux_threads(),
                   host::linux_disks(),
                   {.node = "host1",
                    .version = {},
                    .data_dir = "/tmp",
                    .find_clients = find_clients_here,
                    .clock_ms = [] { return 5; },
                    .clock_ahead_ms = [] { return 90'000; },
                    .metrics = [] { return std::vector<coord::Metric>(); },
                    .problems = [] { return Problems(); },
                    .publish = [&](const auto&) { has_looked = true; },
                    .show = [&](auto own) { shown = std::move(own); },
                    .try_write = refuse});
    host.start();
    ASSERT_TRUE(coord::run_until(io, [&] { return has_looked; }));
    EXPECT_TRUE(shown.conditions.contains("clock_wrong"));
    EXPECT_EQ(tries, 0);

    coord::run_task(io, host.look_now());

    EXPECT_EQ(shown.node, "host1");
    EXPECT_EQ(shown.refused_since_ms, 5);
}

TEST(HostWatch, shows_a_write_without_an_answer_until_it_has_one) {
    boost::asio::io_context io;
    coord::Awaited<bool> answered(io);
    OwnState shown;
    const auto write = [&]() -> coord::Task<coord::Error> {
        co_await answered.wait();
        co_return coord::Error();
    };
    HostWatch host(io,
                   host::linux_threads(),
                   host::linux_disks(),
                   {.node = "host1",
                    .version = {},
                    .data_dir = "/tmp",
                    .find_clients = find_clients_here,
                    .clock_ms = [] { return 5; },
                    .clock_ahead_ms = [] { return 0; },
                    .metrics = [] { return std::vector<coord::Metric>(); },
                    .problems = [] { return Problems(); },
                    .publish = [](const auto&) {},
                    .show = [&](auto own) { shown = std::move(own); },
                    .try_write = write,
                    .write_patience = std::chrono::milliseconds(1)});

    coord::run_task(io, host.look_now());
    EXPECT_EQ(shown.stalled_since_ms, 5);

    answered.set(true);
    EXPECT_TRUE(coord::run_until(io, [&] { return !shown.stalled_since_ms; }));
}

}  // namespace
}  // namespace agent::overview
