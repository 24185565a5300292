#include "agent/cluster/rights/shared_map.hpp"

#include <gtest/gtest.h>

#include <map>
#include <random>
#include <string>
#include <utility>
#include <vector>

namespace agent::rights {
namespace {

using PlainEntries = std::vector<std::pair<std::string, int>>;

PlainEntries entries_in(const auto& map) {
    PlainEntries all;
    for (const auto& [key, value] : map) all.emplace_back(key, value);
    return all;
}

TEST(SharedMap, behaves_as_a_map_and_leaves_its_earlier_copies_alone) {
    std::mt19937 random(1);  // NOLINT(cert-msc32-c,cert-msc51-cpp): the same run each time
    SharedMap<int> shared;
    std::map<std::string, int> plain;
    std::vector<std::pair<SharedMap<int>, PlainEntries>> copies;
    for (int step = 0; step < 3000; ++step) {
        if (step % 30 == 0) copies.emplace_back(shared, entries_in(plain));
        const auto key = std::to_string(random() % 200).substr(1);  // also the empty one
        ASSERT_EQ(shared.contains(key), plain.contains(key));
        if (step % 3 == 0) {
            ASSERT_EQ(shared.emplace(key, step), plain.emplace(key, step).second);
        } else if (step % 3 == 1) {
            ASSERT_EQ(++shared[key], ++plain[key]);
        } else {
            shared.erase(key);
            plain.erase(key);
        }
    }

    for (const auto& [copy, entries] : copies) EXPECT_EQ(entries_in(copy), entries);
}

TEST(SharedMap, a_change_of_a_copy_copies_no_other_value) {
    SharedMap<int> first;
    for (int number = 0; number < 100; ++number) first.emplace(std::to_string(number), number);

    auto second = first;
    second.emplace("new", 1);
    second.erase("new");

    for (const auto& [key, value] : first) EXPECT_EQ(&second.at(key), &value);
}

}  // namespace
}  // namespace agent::rights
