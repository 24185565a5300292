#include "modules/fleet/shares/plan.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <numeric>
#include <random>

namespace agent::shares {
namespace {

using testing::ElementsAre;

std::vector<WorkerName> workers_with(const std::vector<std::uint32_t>& capacities) {
    std::vector<WorkerName> workers;
    for (const auto capacity : capacities) workers.push_back({"", capacity});
    return workers;
}

TEST(SharePlan, workers_are_ordered_by_age_and_other_names_are_left_out) {
    const auto workers =
        read_worker_names({"aa-5-0000000012", "x", "-", "b-c-1", "ff-200-0000000003", "--"});

    ASSERT_EQ(workers.size(), 2U);
    EXPECT_EQ(workers[0].name, "ff-200-0000000003");
    EXPECT_EQ(workers[0].capacity, 200U);
    EXPECT_EQ(workers[1].number, 12);
}

TEST(SharePlan, parts_are_dealt_evenly_to_those_with_room) {
    EXPECT_THAT(compute_quotas(10, workers_with({9, 9, 9})), ElementsAre(4, 3, 3));
    EXPECT_THAT(compute_quotas(10, workers_with({1, 9, 9})), ElementsAre(1, 5, 4));
    EXPECT_THAT(compute_quotas(2, workers_with({9, 9, 9})), ElementsAre(1, 1, 0));
    EXPECT_THAT(compute_quotas(10'000, workers_with({200})), ElementsAre(200));
    EXPECT_THAT(compute_quotas(5, {}), ElementsAre());
}

TEST(SharePlan, no_quota_shrinks_when_a_worker_goes) {
    std::mt19937 dice(1);
    for (int round = 0; round < 2000; ++round) {
        const auto parts = static_cast<std::uint32_t>(1 + dice() % 120);
        std::vector<std::uint32_t> capacities(2 + dice() % 12);
        for (auto& one : capacities) one = static_cast<std::uint32_t>(1 + dice() % 40);
        auto before = compute_quotas(parts, workers_with(capacities));
        const auto gone = static_cast<std::ptrdiff_t>(dice() % capacities.size());
        capacities.erase(capacities.begin() + gone);
        before.erase(before.begin() + gone);

        const auto after = compute_quotas(parts, workers_with(capacities));

        ASSERT_THAT(after, testing::Pointwise(testing::Ge(), before));
        ASSERT_EQ(std::reduce(after.begin(), after.end()),
                  std::min(parts, std::reduce(capacities.begin(), capacities.end())));
    }
}

TEST(SharePlan, a_part_above_the_quota_is_released_only_when_it_has_ended) {
    const auto first = decide({1, 2, 3, 4}, {.running = {1, 2, 3, 4}}, 2);
    EXPECT_THAT(first.stop, ElementsAre(3, 4));
    EXPECT_THAT(first.release, ElementsAre());

    const auto second = decide({1, 2, 3, 4}, {.running = {1, 2, 4}}, 2);
    EXPECT_THAT(second.stop, ElementsAre(4));
    EXPECT_THAT(second.release, ElementsAre(3));
}

TEST(SharePlan, a_part_that_is_done_makes_room_and_those_of_others_do_not_count) {
    const auto moves = decide({1, 2}, {.running = {2}, .done = {1, 7}}, 3);

    EXPECT_THAT(moves.finish, ElementsAre(1));
    EXPECT_EQ(moves.wanted, 2U);
}

TEST(SharePlan, each_worker_begins_with_another_free_part) {
    const std::vector<std::string> taken{"0", "3", "junk", "99", "-1"};

    EXPECT_THAT(order_free(6, taken, 0, 2), ElementsAre(5, 4, 2, 1));
    EXPECT_THAT(order_free(6, taken, 1, 2), ElementsAre(2, 1, 5, 4));
    EXPECT_THAT(order_free(1, taken, 0, 1), ElementsAre());
}

TEST(SharePlan, parts_are_printed_as_ranges) {
    EXPECT_EQ(format_ranges({0, 1, 2, 5, 7, 8}), "0-2,5,7-8");
    EXPECT_EQ(format_ranges({}), "");
}

}  // namespace
}  // namespace agent::shares
