#include "modules/fleet/shares/membership.hpp"

#include "modules/fleet/shares/share_store.hpp"
#include "tests/modules/fleet/shares/with_core.hpp"

namespace agent::shares {
namespace {

using ShareMembership = WithCore;
using testing::ElementsAre;
using testing::IsEmpty;

TEST_F(ShareMembership, a_newcomer_gets_a_part_only_after_its_program_has_ended) {
    auto& first = join(4);
    const auto before = run(first.step({})).value();
    auto& second = join(4);

    EXPECT_THAT(step(first, {.running = {0, 1, 2, 3}}), ElementsAre(0, 1));
    EXPECT_THAT(step(second), IsEmpty());
    EXPECT_THAT(step(first, {.running = {0, 1, 2}}), ElementsAre(0, 1));
    const auto after = run(second.step({})).value();
    EXPECT_THAT(parts_of(after), ElementsAre(3));
    EXPECT_TRUE(after.is_short);
    EXPECT_GT(after.fences.at(3), before.fences.at(3));
}

TEST_F(ShareMembership, only_the_parts_of_a_dead_worker_move) {
    for (int i = 0; i < 10; ++i) join(100);
    for (auto& member : members) EXPECT_EQ(step(member).size(), 10U);
    coord::run_task(io, clients.front().close(coord::test_patience));
    members.pop_front();

    Parts all;
    for (auto& member : members) {
        const auto before = member.held();
        const auto after = step(member, {.running = before});
        EXPECT_THAT(after, testing::IsSupersetOf(before));
        EXPECT_THAT(after.size(), testing::AnyOf(11U, 12U));
        all.insert(after.begin(), after.end());
    }
    EXPECT_EQ(all.size(), 100U);
}

TEST_F(ShareMembership, a_part_that_is_done_is_not_given_out_again) {
    auto& first = join(3, 1);
    auto& second = join(3, 1);
    EXPECT_THAT(step(first), ElementsAre(0));
    EXPECT_THAT(step(second), ElementsAre(2));

    EXPECT_THAT(step(second, {.done = {2}}), ElementsAre(1));
    const auto waiting = run(first.step({.done = {0}})).value();
    EXPECT_THAT(waiting.fences, IsEmpty());
    EXPECT_FALSE(waiting.is_finished);
    EXPECT_TRUE(run(second.step({.done = {1}})).value().is_finished);
}

TEST_F(ShareMembership, the_last_worker_removes_a_finished_share) {
    auto& first = join(1);
    auto& second = join(1);

    EXPECT_FALSE(run(first.leave(step(first))));
    EXPECT_EQ(run(read_share(clients.front(), "index")).value().done, 1U);
    EXPECT_FALSE(run(second.leave({})));
    EXPECT_EQ(run(read_share(clients.back(), "index")).error(), coord::Errc::no_node);
}

TEST_F(ShareMembership, a_worker_whose_znode_was_removed_does_not_go_on) {
    auto& member = join(2);
    ASSERT_TRUE(run(clients.front().remove(member.path())));

    EXPECT_EQ(run(member.step({})).error(), coord::Errc::no_node);
    EXPECT_EQ(run(member.join()), coord::Errc::no_node);
}

}  // namespace
}  // namespace agent::shares
