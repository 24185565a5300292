#include "coord/base/latest.hpp"

#include <gtest/gtest.h>

#include <thread>
#include <vector>

namespace coord {
namespace {

TEST(Latest, a_reader_keeps_the_value_that_it_has_loaded) {
    Latest<int> latest(1);
    const auto loaded = latest.load();

    latest.store(2);

    EXPECT_EQ(*loaded, 1);
    EXPECT_EQ(*latest.load(), 2);
}

TEST(Latest, another_thread_sees_whole_values_in_their_order) {
    constexpr int last = 1000;
    Latest<std::vector<int>> latest({0, 0});
    const std::jthread writer([&] {
        for (int number = 1; number <= last; ++number) latest.store({number, number});
    });

    for (int seen = 0; seen < last; std::this_thread::yield()) {
        const auto value = latest.load();
        ASSERT_EQ(value->front(), value->back());
        ASSERT_GE(value->front(), seen);
        seen = value->front();
    }
}

}  // namespace
}  // namespace coord
