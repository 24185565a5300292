#include "agent/base/host/shutdown_delay.hpp"

#include "tests/support/notify_socket.hpp"

#include <gtest/gtest.h>

namespace agent::host {
namespace {

// tests/system/units_test.py shuts a real host down.
TEST(ShutdownDelay, without_a_bus_nothing_is_delayed_and_the_agent_can_end) {
    const tests::WithoutSystemBus no_bus;
    boost::asio::io_context io;
    int events = 0;
    LinuxShutdownDelay delay(
        io, {.begins = [&](const auto&) { ++events; }, .failed = [&] { ++events; }});

    delay.start();
    io.poll();
    delay.stop();
    io.restart();
    io.run();

    EXPECT_EQ(events, 0);
}

}  // namespace
}  // namespace agent::host
