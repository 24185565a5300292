#include "agent/status/overview/clock_poll.hpp"

#include "agent/status/overview/server_clock.hpp"
#include "coord/client/client.hpp"
#include "coord/client/client_options.hpp"
#include "tests/support/publications.hpp"
#include "tests/support/run_until.hpp"
#include "tests/support/running_core.hpp"
#include "tests/support/set_clocks.hpp"

#include <boost/asio/io_context.hpp>
#include <gtest/gtest.h>

#include <chrono>
#include <string>

namespace agent::overview {
namespace {

struct PolledHost {
    PolledHost(boost::asio::io_context& io, const coord::RunningCore& core, const std::string& name)
        : client(io, {.connect = "127.0.0.1:" + std::to_string(core.port()), .resume = {}}),
          poll(client,
               clocks,
               name,
               name == "server" ? &clock : nullptr,
               std::chrono::milliseconds(250)) {
        client.on_state([this](auto state) { poll.on_session_state(state); });
        poll.start();
        client.start();
        EXPECT_TRUE(coord::run_task(io, client.ensure_path("/roster/clock")));
    }
    ~PolledHost() {
        poll.stop();
        client.abandon();
    }

    SetClocks clocks;
    ServerClock clock{clocks};
    coord::Client client;
    ClockPoll poll;
};

struct ClockPollTest : testing::Test {
    ClockPollTest() {
        auto hosts = support::publication(5);
        for (const auto* name : {"server", "one", "two"})
            hosts.nodes.push_back({.after = support::make_node(name, "10.0.0.1")});
        server.poll.publish(hosts);
    }

    coord::RunningCore core;
    boost::asio::io_context io;
    PolledHost one{io, core, "one"};
    PolledHost two{io, core, "two"};
    PolledHost server{io, core, "server"};
};

TEST_F(ClockPollTest, a_server_follows_a_step_that_all_clocks_take) {
    for (auto* host : {&one, &two, &server}) host->clocks.error = std::chrono::hours(1);

    EXPECT_TRUE(coord::run_until(io, [this] { return server.clock.look() == 0; }));
    EXPECT_EQ(server.clock.now_ms(), one.clocks.wall_ms());
    EXPECT_TRUE(server.poll.problems().empty());
}

TEST_F(ClockPollTest, a_server_whose_clock_differs_from_all_others_says_so_when_it_connects) {
    for (auto* host : {&one, &two}) host->clocks.error = std::chrono::hours(1);

    // It asks once for each connection, and on a busy machine the answers may come too late.
    EXPECT_TRUE(coord::run_until(io, [this] {
        server.poll.on_session_state(coord::SessionState::connected);
        return !server.poll.problems().empty();
    }));
    EXPECT_EQ(server.clock.now_ms(), SetClocks::noon_ms);
}

TEST_F(ClockPollTest, a_server_removes_its_question_to_a_host_that_has_left) {
    const auto has_question = [this](const std::string& node) {
        return static_cast<bool>(coord::run_task(io, one.client.exists("/roster/clock/" + node)));
    };
    const auto await_question = [&](const std::string& node, bool is_there) {
        return coord::run_until(io, [&] {
            server.poll.on_session_state(coord::SessionState::connected);
            return has_question(node) == is_there;
        });
    };
    ASSERT_TRUE(await_question("two", true));

    auto left = support::publication(6);
    left.nodes.push_back({.before = support::make_node("two", "10.0.0.1"), .after = nullptr});
    server.poll.publish(left);

    EXPECT_TRUE(await_question("two", false));
    EXPECT_TRUE(has_question("one"));
}

}  // namespace
}  // namespace agent::overview
