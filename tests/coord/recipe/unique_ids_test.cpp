#include "coord/recipe/unique_ids.hpp"

#include "tests/support/recipe_test.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <limits>

namespace coord {
namespace {

using testing::ElementsAre;

class UniqueIdsTest : public RecipeTest {
protected:
    void SetUp() override {
        RecipeTest::SetUp();
        if (IsSkipped()) return;
        client = &connect();
        ids.emplace(*client, path_of_test());
    }
    Result<std::int64_t> take(const std::string& type, std::int64_t count = 1) {
        return run(ids->take(type, count));
    }

    Client* client = nullptr;
    std::optional<UniqueIds> ids;
};

INSTANTIATE_TEST_SUITE_P(Apache, UniqueIdsTest, testing::Values(Oracle::apache));
INSTANTIATE_TEST_SUITE_P(Core, UniqueIdsTest, testing::Values(Oracle::core));

TEST_P(UniqueIdsTest, each_type_has_its_own_ids) {
    EXPECT_EQ(take("job").value(), 1);
    EXPECT_EQ(take("job", 10).value(), 2);
    EXPECT_EQ(take("job").value(), 12);
    EXPECT_EQ(take("user").value(), 1);
}

TEST_P(UniqueIdsTest, concurrent_requests_get_consecutive_ids_with_few_writes) {
    std::vector<std::int64_t> taken;
    for (int i = 0; i < 100; ++i) {
        spawn(io, "take", [&]() -> Task<void> {
            taken.push_back((co_await ids->take("job", 2)).value());
        });
    }
    ASSERT_TRUE(run_until(io, [&] { return taken.size() == 100; }));

    for (std::size_t i = 0; i < taken.size(); ++i)
        EXPECT_EQ(taken[i], 1 + 2 * static_cast<std::int64_t>(i));
    EXPECT_LE(run(client->exists(path_of_test() + "/job")).value().version, 2);
}

TEST_P(UniqueIdsTest, no_two_clients_get_the_same_id) {
    UniqueIds other(*client, path_of_test());
    std::vector<std::int64_t> taken;
    for (int i = 0; i < 20; ++i) {
        spawn(io, "take", [&, i]() -> Task<void> {
            taken.push_back((co_await (i % 2 == 0 ? *ids : other).take("job", 1)).value());
        });
    }
    ASSERT_TRUE(run_until(io, [&] { return taken.size() == 20; }));

    std::sort(taken.begin(), taken.end());
    for (std::size_t i = 0; i < taken.size(); ++i)
        EXPECT_EQ(taken[i], 1 + static_cast<std::int64_t>(i));
}

TEST_P(UniqueIdsTest, returns_the_error_if_no_id_can_be_reserved) {
    const auto path = path_of_test();
    ASSERT_TRUE(take("job"));
    ASSERT_TRUE(run(client->create(path + "/text", "x", CreateMode::persistent)));

    EXPECT_EQ(take("a/b").error(), Errc::bad_arguments);
    EXPECT_EQ(take("").error(), Errc::bad_arguments);
    EXPECT_EQ(take("text").error(), Errc::marshalling_error);
    EXPECT_EQ(take("job", std::numeric_limits<std::int64_t>::max()).error(), Errc::quota_exceeded);
}

}  // namespace
}  // namespace coord
