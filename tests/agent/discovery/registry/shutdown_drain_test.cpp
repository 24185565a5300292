#include "agent/discovery/registry/shutdown_drain.hpp"

#include "tests/support/running_agent.hpp"
#include "tests/support/running_core.hpp"

#include <gtest/gtest.h>

namespace agent::registry {
namespace {

// tests/system/units_test.py shuts a host down.
TEST(ShutdownDrain, the_host_may_shut_down_once_its_services_are_out_of_service) {
    const coord::RunningCore core(quick_core());
    boost::asio::io_context io;
    RunningAgent agent(io, {.connect = address_of(core)});
    agent.start();
    ASSERT_FALSE(agent.add(test_service("web", "web-1")));
    ASSERT_EQ(agent.registrar().service_health("web-1"), Health::passing);
    ShutdownDrain shutdown(io, host::linux_systemd(), agent.registrar(), [](const auto&) {
        return std::chrono::seconds(0);
    });
    bool may_shut_down = false;
    host::ShutdownLock lock(nullptr, [&](const auto&) { may_shut_down = true; });

    coord::run_task(io, shutdown.drain(std::move(lock)));

    EXPECT_TRUE(may_shut_down);
    EXPECT_EQ(agent.registrar().service_health("web-1"), Health::critical);

    coord::run_task(io, shutdown.undrain());

    EXPECT_EQ(agent.registrar().service_health("web-1"), Health::passing);
}

}  // namespace
}  // namespace agent::registry
