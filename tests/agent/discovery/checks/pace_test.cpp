#include "agent/discovery/checks/pace.hpp"

#include <gtest/gtest.h>

#include <chrono>
#include <vector>

namespace {

using Clock = std::chrono::steady_clock;

TEST(Pace, costly_work_leaves_nine_tenths_of_the_thread_to_others) {
    boost::asio::io_context io;
    agent::checks::Pace pace(io);
    std::vector<Clock::time_point> starts;
    const auto costly = [&] {
        starts.push_back(Clock::now());
        while (Clock::now() < starts.back() + std::chrono::milliseconds(60)) {
        }
        return true;
    };
    const auto task = [&]() -> coord::Task<void> { EXPECT_TRUE(co_await pace.run(costly)); };

    for (int i = 0; i < 3; ++i) coord::spawn(io, "costly", task);
    io.run();

    ASSERT_EQ(starts.size(), 3U);
    // 120 ms of work are paid for after 1,200 ms, and one second is lent.
    EXPECT_GE(starts[2] - starts[0], std::chrono::milliseconds(200));
}

}  // namespace
