#include "coord/base/compact_map.hpp"

#include <gtest/gtest.h>

#include <map>
#include <random>
#include <vector>

namespace coord {
namespace {

using CompactEntries = std::vector<std::pair<std::string, int>>;

CompactEntries entries_with(const CompactMap<int>& map, std::string_view prefix) {
    CompactEntries found;
    map.each(prefix, [&](const std::string& key, int value) {
        found.emplace_back(key, value);
        return true;
    });
    return found;
}

// Many keys are prefixes of others. Some are empty, some longer than a block.
std::string random_compact_key(std::minstd_rand& random) {
    std::string key;
    for (auto left = random() % 7; left > 0; --left)
        key.append(random() % 40 == 0 ? 500 : 1, std::string_view("\0a/\xFF", 4)[random() % 4]);
    return key;
}

TEST(CompactMap, behaves_like_an_ordered_map_while_it_grows_and_shrinks) {
    std::minstd_rand random(1);  // NOLINT(*-msc32-c,*-msc51-cpp)
    CompactMap<int> map;
    std::map<std::string, int> expected;
    for (int step = 0; step < 40'000; ++step) {
        const auto key = random_compact_key(random);
        const auto known = expected.find(key);
        const auto value = known == expected.end() ? std::nullopt : std::optional(known->second);
        ASSERT_EQ(map.find(key), value);
        if (random() % 10 < (step / 10'000 % 2 == 0 ? 8U : 1U)) {
            ASSERT_EQ(map.put(key, step), value);
            expected[key] = step;
        } else {
            ASSERT_EQ(map.erase(key), expected.erase(key) == 1);
        }
        ASSERT_EQ(map.size(), expected.size());
        if (step % 20 != 0) continue;
        CompactEntries below;
        for (auto at = expected.lower_bound(key); at != expected.end(); ++at) {
            if (!at->first.starts_with(key)) break;
            below.emplace_back(*at);
        }
        ASSERT_EQ(entries_with(map, key), below);
    }
    for (const auto& [key, value] : expected) ASSERT_TRUE(map.erase(key));
    EXPECT_EQ(entries_with(map, ""), CompactEntries());
}

TEST(CompactMap, ends_a_visit_when_the_visitor_says_so) {
    CompactMap<int> map;
    for (int i = 0; i < 1000; ++i) map.put(std::to_string(i), i);
    std::vector<int> seen;
    map.each("5", [&](const std::string& /*key*/, int value) {
        seen.push_back(value);
        return seen.size() < 3;
    });
    EXPECT_EQ(seen, (std::vector{5, 50, 500}));
}

}  // namespace
}  // namespace coord
