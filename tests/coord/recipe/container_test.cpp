#include "coord/recipe/container.hpp"

#include "tests/support/recipe_test.hpp"

#include <gtest/gtest.h>

namespace coord {
namespace {

using ContainerTest = RecipeTest;
INSTANTIATE_TEST_SUITE_P(Apache, ContainerTest, testing::Values(Oracle::apache));
INSTANTIATE_TEST_SUITE_P(Core, ContainerTest, testing::Values(Oracle::core));

TEST_P(ContainerTest, is_created_once_with_its_parents) {
    auto& client = connect();

    EXPECT_FALSE(run(ensure_container(client, "/a/b/c")));
    EXPECT_FALSE(run(ensure_container(client, "/a/b/c")));
    EXPECT_EQ(run(client.exists("/a/b/c")).value().num_children, 0);
}

TEST_P(ContainerTest, is_removed_only_without_children_and_data) {
    auto& client = connect();
    ASSERT_TRUE(run(client.ensure_path("/unused")));
    ASSERT_TRUE(run(client.ensure_path("/parent/child")));
    ASSERT_TRUE(run(client.ensure_path("/emptied")));
    ASSERT_TRUE(run(client.set_data("/emptied", "")));
    ASSERT_TRUE(run(client.create("/full", "x", CreateMode::persistent)));

    for (const auto* path : {"/unused", "/parent", "/emptied", "/full", "/nothing"})
        run(remove_if_unused(client, path));

    EXPECT_FALSE(run(client.exists("/unused")));
    for (const auto* path : {"/parent", "/emptied", "/full"})
        EXPECT_TRUE(run(client.exists(path))) << path;
}

TEST_P(ContainerTest, becomes_persistent_once_its_children_are_gone) {
    auto& client = connect();
    ASSERT_TRUE(run(client.create("/c", "x", CreateMode::container)));
    ASSERT_TRUE(run(client.create("/c/child", "", CreateMode::persistent)));
    EXPECT_FALSE(run(make_lasting(client, "/c")));
    ASSERT_TRUE(run(client.remove("/c/child")));

    EXPECT_TRUE(run(make_lasting(client, "/c")));
    EXPECT_EQ(run(client.get_data("/c")).value().data, "x");
    EXPECT_FALSE(run(make_lasting(client, "/c"))) << "it is already persistent";
}

}  // namespace
}  // namespace coord
