#include "coord/base/complaints.hpp"

#include <gtest/gtest.h>

namespace coord {
namespace {

using std::chrono_literals::operator""s;

TEST(Complaints, are_made_at_once_and_then_once_a_minute_with_their_number) {
    Complaints complaints;
    const Complaints::Time start(1000s);

    EXPECT_EQ(complaints.add(start), 1U);
    for (int second = 1; second < 60; ++second)
        EXPECT_EQ(complaints.add(start + std::chrono::seconds(second)), 0U);
    EXPECT_EQ(complaints.add(start + 60s), 60U);
    EXPECT_EQ(complaints.add(start + 61s), 0U);
}

}  // namespace
}  // namespace coord
