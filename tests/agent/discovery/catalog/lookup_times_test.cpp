#include "agent/discovery/catalog/lookup_times.hpp"

#include <gtest/gtest.h>

#include <memory>
#include <string>
#include <thread>
#include <vector>

namespace agent::catalog {
namespace {

using std::chrono::seconds;

const SteadyTime lookups_begin{std::chrono::hours(5)};

TEST(LookupTimes, has_the_last_lookup_of_each_way) {
    const auto times = std::make_unique<LookupTimes>(lookups_begin);
    times->note(LookupWay::dns, "web", lookups_begin);
    times->note(LookupWay::dns, "WEB", lookups_begin + seconds(7));
    const auto now = lookups_begin + seconds(10);

    EXPECT_EQ(times->find(LookupWay::dns, "Web", now).ago, seconds(3));
    EXPECT_EQ(times->find(LookupWay::http, "web", now).ago, std::nullopt);
    EXPECT_EQ(times->find(LookupWay::dns, "api", now).ago, std::nullopt);
    EXPECT_EQ(times->find(LookupWay::dns, "api", now).known_for, seconds(10));
}

TEST(LookupTimes, says_that_it_may_have_forgotten_a_lookup_after_a_flood_of_names) {
    const auto times = std::make_unique<LookupTimes>(lookups_begin);
    times->note(LookupWay::dns, "web", lookups_begin);
    std::vector<std::jthread> floods;
    for (const auto* prefix : {"a", "b"}) {
        floods.emplace_back([&times, prefix] {
            for (int i = 0; i < 50'000; ++i)
                times->note(
                    LookupWay::dns, prefix + std::to_string(i), lookups_begin + seconds(60));
        });
    }
    floods.clear();

    const auto last = times->find(LookupWay::dns, "web", lookups_begin + seconds(100));

    EXPECT_EQ(last.ago, std::nullopt);
    EXPECT_EQ(last.known_for, seconds(39));
}

}  // namespace
}  // namespace agent::catalog
