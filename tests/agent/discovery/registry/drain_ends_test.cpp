#include "agent/discovery/registry/drain_ends.hpp"

#include "agent/base/host/clocks.hpp"
#include "tests/support/running_agent.hpp"

#include <gtest/gtest.h>

namespace agent::registry {
namespace {

using std::chrono_literals::operator""h;
using std::chrono_literals::operator""min;

constexpr std::int64_t hour_ms = 3'600'000;

// The core's time is always 1000, and this host's clock is a day ahead.
TEST(DrainEnds, are_fixed_by_the_time_of_the_core) {
    auto options = quick_core();
    options.wall_clock_ms = [] { return 1000; };
    const coord::RunningCore core(options);
    boost::asio::io_context io;
    coord::ClientOptions connect;
    connect.connect = address_of(core);
    coord::Client client(io, connect);
    DrainEnds ends(
        client,
        [] { return 1000 + 24 * hour_ms; },
        [] { return host::linux_clocks().since_boot(); });
    EXPECT_FALSE(ends.find(1000 + hour_ms)) << "the core's time is not known";
    client.start();
    ASSERT_TRUE(
        coord::run_until(io, [&] { return client.state() == coord::SessionState::connected; }));
    ends.caught_up();
    const auto now = DrainEnds::TimePoint::clock::now();

    ends.note(2000 + 5 * hour_ms, 2000 + 3 * hour_ms);
    EXPECT_TRUE(ends.is_over(2000 + 5 * hour_ms, now + 2h + 1min));
    EXPECT_FALSE(ends.is_over(2000 + 5 * hour_ms, now + 2h - 1min));

    ASSERT_TRUE(coord::run_until(io, [&] { return ends.find(1000 + hour_ms).has_value(); }));
    EXPECT_TRUE(ends.is_over(1000 + hour_ms, now + 1h + 1min));
    EXPECT_FALSE(ends.is_over(1000 + hour_ms, now + 1h - 1min));
    EXPECT_FALSE(ends.is_over(7, now)) << "nobody has asked for it";

    ends.forget_old(now + 4h);
    EXPECT_FALSE(ends.is_over(1000 + hour_ms, now + 4h));
    ends.stop();
    client.abandon();
}

}  // namespace
}  // namespace agent::registry
