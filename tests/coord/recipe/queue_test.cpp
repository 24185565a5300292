#include "coord/recipe/queue.hpp"

#include "tests/support/recipe_test.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace coord {
namespace {

class QueueTest : public RecipeTest {};

INSTANTIATE_TEST_SUITE_P(Apache, QueueTest, testing::Values(Oracle::apache));
INSTANTIATE_TEST_SUITE_P(Core, QueueTest, testing::Values(Oracle::core));

TEST_P(QueueTest, entries_are_taken_in_the_order_of_their_arrival) {
    auto& client = connect();
    const auto path = path_of_test();
    EXPECT_EQ(run(put_entry(client, path, "a")).value(), 0U);
    EXPECT_EQ(run(put_entry(client, path, "b")).value(), 1U);

    const auto listed = run(list_entries(client, path, 1)).value();

    ASSERT_EQ(listed.size(), 1U);
    EXPECT_EQ(listed.front().data, "a");
    EXPECT_EQ(run(take_entry(client, path)).value(), "a");
    EXPECT_EQ(run(take_entry(client, path)).value(), "b");
    EXPECT_EQ(run(take_entry(client, path)).value(), std::nullopt);
}

TEST_P(QueueTest, a_client_that_keeps_the_names_takes_entries_in_the_same_order) {
    auto& client = connect();
    const auto path = path_of_test();
    const auto known = std::make_shared<QueueNames>();
    const auto take = [&] { return run(take_entry(client, path, known)).value(); };
    for (const auto* entry : {"a", "b", "c"}) ASSERT_TRUE(run(put_entry(client, path, entry)));

    EXPECT_EQ(take(), "a");
    EXPECT_EQ(run(take_entry(connect(), path)).value(), "b") << "another client";
    ASSERT_TRUE(run(put_entry(client, path, "d")));
    EXPECT_EQ(take(), "c");
    EXPECT_EQ(take(), "d");
    EXPECT_EQ(take(), std::nullopt);
}

TEST_P(QueueTest, names_kept_from_a_removed_queue_are_not_used) {
    auto& client = connect();
    const auto path = path_of_test();
    const auto known = std::make_shared<QueueNames>();
    for (const auto* entry : {"a", "b", "c"}) ASSERT_TRUE(run(put_entry(client, path, entry)));
    ASSERT_EQ(run(take_entry(client, path, known)).value(), "a");
    while (run(take_entry(client, path)).value()) {
    }
    ASSERT_TRUE(run(client.remove(path)));

    for (const auto* entry : {"1", "2", "3"}) ASSERT_TRUE(run(put_entry(client, path, entry)));

    EXPECT_EQ(run(take_entry(client, path, known)).value(), "1") << "it knew the second name";
}

TEST_P(QueueTest, each_waiting_client_gets_one_entry) {
    const auto path = path_of_test();
    const auto one = start(await_entry(connect(), path));
    const auto other = start(await_entry(connect(), path));
    auto& client = connect();

    ASSERT_TRUE(run(put_entry(client, path, "a")));
    await([&] { return *one || *other; });
    ASSERT_TRUE(run(put_entry(client, path, "b")));
    await([&] { return *one && *other; });

    EXPECT_THAT((std::vector{one->value().value(), other->value().value()}),
                testing::UnorderedElementsAre("a", "b"));
}

TEST_P(QueueTest, a_full_queue_refuses_entries) {
    auto& client = connect();
    const auto path = path_of_test();
    ASSERT_TRUE(run(put_entry(client, path, "a", 1)));

    EXPECT_EQ(run(put_entry(client, path, "b", 1)).error(), Errc::quota_exceeded);
}

TEST_P(QueueTest, a_list_of_large_entries_ends_early) {
    auto& client = connect();
    const auto path = path_of_test();
    const std::string large(1'000'000, 'x');
    for (int i = 0; i < 6; ++i) ASSERT_TRUE(run(put_entry(client, path, large)));

    EXPECT_EQ(run(list_entries(client, path, 10)).value().size(), 5U);
}

TEST_P(QueueTest, await_entry_returns_when_the_client_is_closed) {
    auto& client = connect();
    const auto entry = start(await_entry(client, path_of_test()));
    await([&] { return client.state() == SessionState::connected; });

    client.abandon();

    await([&] { return entry->has_value(); });
    EXPECT_FALSE(**entry);
}

}  // namespace
}  // namespace coord
