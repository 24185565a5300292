#include "coord/recipe/lock_list.hpp"

#include "coord/recipe/lock.hpp"
#include "coord/recipe/semaphore.hpp"
#include "tests/support/recipe_test.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace coord {
namespace {

using testing::IsEmpty;
using testing::SizeIs;

class LockListTest : public RecipeTest {
protected:
    LockRequest request(LockKind kind, std::string data) {
        return {path_of_test(), kind, std::move(data)};
    }
    LockState state() { return run(read_lock(clients.front(), path_of_test())).value(); }
};

INSTANTIATE_TEST_SUITE_P(Apache, LockListTest, testing::Values(Oracle::apache));
INSTANTIATE_TEST_SUITE_P(Core, LockListTest, testing::Values(Oracle::core));

TEST_P(LockListTest, lists_owners_and_waiting_contenders) {
    Lock reader(connect(), request(LockKind::shared, "a"));
    Lock other(connect(), request(LockKind::shared, "b"));
    Lock writer(connect(), request(LockKind::exclusive, "c"));
    const auto fence = run(reader.acquire()).value();
    ASSERT_TRUE(run(other.acquire()));
    const auto acquired = start(writer.acquire());
    await([&] { return !writer.ahead().empty(); });

    const auto seen = state();

    ASSERT_THAT(seen.owners, SizeIs(2));
    EXPECT_EQ(seen.owners[0].data, "a");
    EXPECT_EQ(seen.owners[0].fence, fence);
    EXPECT_EQ(seen.owners[1].data, "b");
    ASSERT_THAT(seen.waiting, SizeIs(1));
    EXPECT_EQ(seen.waiting[0].data, "c");

    EXPECT_EQ(run(break_lock(clients.front(), path_of_test())).value(), 2U);
    await([&] { return acquired->has_value(); });
    run(reader.runs_out(90));
}

TEST_P(LockListTest, lists_the_owners_of_a_semaphore) {
    Semaphore one(connect(), request(LockKind::exclusive, "a"), 1);
    Semaphore other(connect(), request(LockKind::exclusive, "b"), 1);
    ASSERT_TRUE(run(one.acquire()));
    const auto acquired = start(other.acquire());
    await([&] { return state().waiting.size() == 1; });

    EXPECT_THAT(state().owners, SizeIs(1));
    EXPECT_EQ(state().owners.front().data, "a");
    other.cancel();
    await([&] { return acquired->has_value(); });
}

TEST_P(LockListTest, breaking_a_lock_without_owners_changes_nothing) {
    connect();

    EXPECT_THAT(state().owners, IsEmpty());
    EXPECT_EQ(run(break_lock(clients.front(), path_of_test())).value(), 0U);
}

}  // namespace
}  // namespace coord
