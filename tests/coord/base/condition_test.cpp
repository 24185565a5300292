#include "coord/base/condition.hpp"

#include "coord/base/async.hpp"

#include <boost/asio/io_context.hpp>
#include <gtest/gtest.h>

#include <chrono>

namespace coord {
namespace {

TEST(Condition, a_wait_ends_at_its_own_deadline_or_at_the_next_notification) {
    using Time = std::chrono::steady_clock::time_point;
    boost::asio::io_context io;
    Condition changed;
    int ended = 0;
    changed.notify();
    for (const auto deadline : {Time::max(), Time(), Time::max()})
        spawn(io, "wait", [&, deadline]() -> Task<void> {
            co_await changed.wait(deadline);
            ++ended;
        });
    while (ended == 0) io.run_one();
    io.poll();
    EXPECT_EQ(ended, 1);

    changed.notify();
    EXPECT_EQ(ended, 1);
    io.run();

    EXPECT_EQ(ended, 3);
}

}  // namespace
}  // namespace coord
