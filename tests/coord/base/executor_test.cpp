#include "coord/base/executor.hpp"

#include <gtest/gtest.h>

#include <vector>

namespace coord {
namespace {

TEST(ThreadPool, one_thread_works_in_order_until_it_is_joined) {
    std::vector<int> done;
    {
        ThreadPool pool(1);
        for (const int number : {1, 2, 3}) pool.post([&done, number] { done.push_back(number); });
        pool.join();
        pool.post([&done] { done.push_back(4); });
    }

    EXPECT_EQ(done, (std::vector{1, 2, 3}));
}

}  // namespace
}  // namespace coord
