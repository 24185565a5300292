#include "agent/discovery/expectations/failures.hpp"

#include "tests/support/now_at.hpp"

#include <gtest/gtest.h>

namespace agent::expectations {
namespace {

TEST(RecentFailures, KeepsTheLastOfEachServiceForTenMinutes) {
    RecentFailures recent;
    recent.add("old", {1, "failed"}, support::now_at(0).steady);
    recent.add("web", {2, "failed"}, support::now_at(1000).steady);
    recent.add("web", {3, "failed again"}, support::now_at(600'001).steady);

    const HostFailures left{"host1", {{"web", {3, "failed again"}}}};
    EXPECT_EQ(decode_failures("host1", encode(recent.list())).value, left);
}

TEST(RecentFailures, FitsIntoAZnode) {
    RecentFailures recent;
    for (int i = 0; i < 1000; ++i)
        recent.add(std::to_string(i) + std::string(1000, '\1'),
                   {i, std::string(5000, 'x')},
                   support::now_at(i).steady);

    EXPECT_LE(encode(recent.list()).size(), RecentFailures::bytes_max);
    EXPECT_TRUE(recent.list().services.contains("999" + std::string(1000, '\1')));
}

}  // namespace
}  // namespace agent::expectations
