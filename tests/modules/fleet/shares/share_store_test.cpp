#include "modules/fleet/shares/share_store.hpp"

#include "coord/recipe/update_znode.hpp"
#include "tests/modules/fleet/shares/with_core.hpp"

namespace agent::shares {
namespace {

using ShareStore = WithCore;

TEST_F(ShareStore, lists_who_has_which_part_and_skips_foreign_znodes) {
    auto& member = join(5, 2);
    step(member, {.done = step(member)});
    auto& reader = clients.front();
    ASSERT_TRUE(run(reader.ensure_path("/roster/shares/foreign")));

    const auto shares = run(list_shares(reader)).value();

    ASSERT_EQ(shares.size(), 1U);
    EXPECT_EQ(shares[0].parts, 5U);
    EXPECT_EQ(shares[0].done, 2U);
    ASSERT_EQ(shares[0].workers.size(), 1U);
    EXPECT_THAT(shares[0].workers[0].record.parts, testing::ElementsAre(2, 3));
}

TEST_F(ShareStore, a_share_with_workers_is_neither_forgotten_nor_resized) {
    join(5);
    auto& other = connect();

    EXPECT_EQ(run(forget_share(other, "index")), coord::Errc::not_empty);
    EXPECT_EQ(run(open_share(other, "index", 6, true)), coord::Errc::bad_arguments);
    EXPECT_FALSE(run(open_share(other, "index", 5, true)));
}

TEST_F(ShareStore, what_is_done_stays_until_the_share_begins_anew) {
    auto& member = join(3000, capacity_max);
    const auto first = step(member);
    EXPECT_FALSE(run(member.leave(step(member, {.done = first}))));
    auto& other = connect();

    EXPECT_FALSE(run(open_share(other, "index", 3000, false)));
    EXPECT_EQ(run(read_share(other, "index")).value().done, 2000U);
    EXPECT_FALSE(run(open_share(other, "index", 3000, true)));
    EXPECT_EQ(run(read_share(other, "index")).value().done, 0U);
}

TEST_F(ShareStore, the_next_worker_completes_a_removal_that_was_interrupted) {
    auto& client = connect();
    ASSERT_FALSE(run(open_share(client, "index", 2, false)));
    ASSERT_TRUE(run(client.ensure_path("/roster/shares/index/parts/1")));
    ASSERT_TRUE(run(client.ensure_path("/roster/shares/index/closing-1")));
    ASSERT_TRUE(run(client.remove("/roster/shares/index/workers")));

    EXPECT_THAT(step(join(2)), testing::ElementsAre(0, 1));
}

TEST_F(ShareStore, there_is_a_limit_to_shares) {
    auto& client = connect();
    ASSERT_FALSE(run(open_share(client, "index", 2, false)));
    std::vector<coord::Op> others;
    for (std::size_t i = 1; i < shares_max; ++i)
        others.emplace_back(coord::CreateOp{SharePaths(std::to_string(i)).root, {}});
    ASSERT_FALSE(run(coord::commit_all(client, others)));

    EXPECT_EQ(run(open_share(client, "new", 2, false)), coord::Errc::quota_exceeded);
    EXPECT_FALSE(run(open_share(client, "index", 2, false)));
}

}  // namespace
}  // namespace agent::shares
