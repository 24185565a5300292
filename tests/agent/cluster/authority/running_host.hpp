#pragma once
// A host with a core of its own that may found or join a cluster.
//
// Fed by:  the tests of Founding and Joining.
// Thread:  the test's, which runs the loop with run_task or run_until.

#include "agent/cluster/authority/this_host.hpp"
#include "tests/support/run_until.hpp"
#include "tests/support/running_core.hpp"

#include <gtest/gtest.h>

#include <cstdint>
#include <ctime>
#include <string>
#include <utility>
#include <vector>

namespace agent::authority {

struct RunningHost : testing::Test {
    RunningHost() {
        client.start();
        EXPECT_TRUE(coord::run_until(
            io, [this] { return client.state() == coord::SessionState::connected; }));
    }
    ~RunningHost() override { client.abandon(); }

    const coord::TemporaryDirectory directory;
    const coord::RunningCore core;
    boost::asio::io_context io;
    coord::Client client{io, {.connect = "127.0.0.1:" + std::to_string(core.port()), .resume = {}}};
    std::vector<std::string> restarts;  // why
    ThisHost host{io,
                  agent::host::linux_network(),
                  client,
                  "web-1",
                  directory.path(),
                  [] { return 1000 * std::int64_t{::time(nullptr)}; },
                  [] { return 1000 * std::int64_t{::time(nullptr)}; },
                  [] { return 7; },
                  [](const auto&) { return 8; },
                  [this](auto why) { restarts.push_back(std::move(why)); }};
};

}  // namespace agent::authority
