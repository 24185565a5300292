#include "coord/recipe/update_znode.hpp"

#include "tests/support/recipe_test.hpp"

#include <gtest/gtest.h>

namespace coord {
namespace {

class UpdateZnodeTest : public RecipeTest {
protected:
    std::optional<std::string> read(const std::string& path) {
        const auto found = run(clients.front().get_data(path));
        return found ? std::optional(found->data) : std::nullopt;
    }
};

INSTANTIATE_TEST_SUITE_P(Apache, UpdateZnodeTest, testing::Values(Oracle::apache));
INSTANTIATE_TEST_SUITE_P(Core, UpdateZnodeTest, testing::Values(Oracle::core));

TEST_P(UpdateZnodeTest, creates_it_with_its_parents_changes_it_and_removes_it) {
    auto& client = connect();
    const auto add = [](auto& content, const Stat&) { content = content.value_or("") + "x"; };

    EXPECT_FALSE(run(update_znode(client, "/list/of/one", add)));
    EXPECT_FALSE(run(update_znode(client, "/list/of/one", add)));
    EXPECT_EQ(read("/list/of/one"), "xx");

    const auto remove = [](auto& content, const Stat&) { content.reset(); };
    EXPECT_FALSE(run(update_znode(client, "/list/of/one", remove)));
    EXPECT_FALSE(run(update_znode(client, "/list/of/one", remove)));
    EXPECT_FALSE(read("/list/of/one"));
}

TEST_P(UpdateZnodeTest, writes_nothing_without_a_change) {
    auto& client = connect();
    ASSERT_TRUE(run(client.create("/same", "x", CreateMode::persistent)));

    EXPECT_FALSE(run(update_znode(client, "/same", [](auto&, const Stat&) {})));
    EXPECT_FALSE(run(update_znode(client, "/none", [](auto&, const Stat&) {})));

    EXPECT_EQ(run(client.exists("/same")).value().version, 0);
    EXPECT_FALSE(read("/none"));
}

TEST_P(UpdateZnodeTest, loses_no_write_of_another_client) {
    std::vector<std::shared_ptr<std::optional<Error>>> updates;
    for (int i = 0; i < 8; ++i) {
        const auto add = [i](auto& content, const Stat&) {
            content = content.value_or("") + std::to_string(i);
        };
        updates.push_back(start(update_znode(connect(), "/all", add)));
    }

    for (const auto& update : updates) {
        await([&] { return update->has_value(); });
        EXPECT_FALSE(**update);
    }
    auto all = read("/all").value();
    std::sort(all.begin(), all.end());
    EXPECT_EQ(all, "01234567");
}

}  // namespace
}  // namespace coord
