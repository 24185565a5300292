#include "coord/base/backoff.hpp"

#include <gtest/gtest.h>

namespace coord {
namespace {

TEST(Backoff, doubles_up_to_its_limit_until_it_is_reset) {
    Backoff backoff(Backoff::Pause(10), Backoff::Pause(50));

    for (const auto pause : {10, 20, 40, 50, 50}) EXPECT_EQ(backoff.next().count(), pause);
    EXPECT_EQ(backoff.after(1000).count(), 50);
    backoff.reset();
    EXPECT_EQ(backoff.next().count(), 10);
}

TEST(Backoff, jitter_takes_up_to_a_half) {
    Backoff backoff(Backoff::Pause(10), Backoff::Pause(50));
    std::minstd_rand random(7);

    for (const auto whole : {10, 20, 40, 50, 50}) {
        const auto pause = backoff.next_with_jitter(random);
        EXPECT_LT(pause, Backoff::Pause(whole));
        EXPECT_GE(pause, Backoff::Pause(whole / 2));
    }
}

}  // namespace
}  // namespace coord
