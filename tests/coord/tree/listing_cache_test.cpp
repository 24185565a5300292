#include "coord/tree/listing_cache.hpp"

#include "tests/support/tree_machine.hpp"

#include <gtest/gtest.h>

namespace coord {
namespace {

TEST(ListingCache, a_large_listing_is_always_that_of_the_tree) {
    Machine machine;
    std::vector<std::string> names;
    machine.create("/a");
    for (int i = 0; i < 1500; ++i) machine.create("/a/" + names.emplace_back(std::to_string(i)));
    EXPECT_EQ(machine.children("/a"), names);
    EXPECT_EQ(machine.children("/a"), names);

    machine.apply(OpCode::multi, MultiBody().remove("/a/1499").create("/a/new").done());
    names.back() = "new";
    EXPECT_EQ(machine.children("/a"), names);

    machine.apply(OpCode::multi, MultiBody().create("/a/never").check("/missing").done());
    EXPECT_EQ(machine.children("/a"), names);

    for (const auto& name : names) machine.remove("/a/" + name);
    machine.remove("/a");
    machine.create("/b");
    EXPECT_TRUE(machine.children("/b").empty());
}

}  // namespace
}  // namespace coord
