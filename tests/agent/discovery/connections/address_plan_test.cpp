#include "agent/discovery/connections/address_plan.hpp"

#include <gtest/gtest.h>

namespace agent::connections {
namespace {

class AddressPlanTest : public testing::Test {
protected:
    using Outcome = AddressPlan::Outcome;
    using Writes = std::vector<AddressWrite>;
    static constexpr std::int64_t now_ms = 1'000'000;

    void store(const StoredAddress& stored) {
        std::set<std::string> affected;
        book_.apply({nullptr, std::make_shared<const StoredAddress>(stored)}, affected);
    }
    // Services whose names begin with "gone" have no instance.
    AddressPlan make_plan(std::uint32_t size, std::uint32_t last, bool may_renumber = false) {
        const auto is_living = [](const std::string& name) { return !name.starts_with("gone"); };
        const auto is_cached = [](const std::string& name) { return name == "gone-just-now"; };
        return {book_, last, {size, now_ms, may_renumber, is_living, is_cached}};
    }

private:
    AddressBook book_;
};

TEST_F(AddressPlanTest, free_numbers_come_before_unused_ones_also_behind_the_counter) {
    store({"gone", {2, 1}});
    store({"old", {4}});
    auto plan = make_plan(4, 2);

    for (const auto* service : {"a", "b", "old", "gone"})
        EXPECT_EQ(plan.review(service), Outcome::done);

    EXPECT_EQ(plan.writes(), (Writes{{"a", {{3}}, {}}, {"b", {{1}}, {}}}));
    EXPECT_EQ(plan.last(), 1U);
}

TEST_F(AddressPlanTest, a_service_keeps_its_number_when_it_goes_and_comes_back) {
    store({"gone", {1}, 3});
    store({"back", {2, 5}, 4});
    auto plan = make_plan(10, 2);

    plan.review("gone");
    plan.review("back");
    plan.review("gone-without-a-record");

    EXPECT_EQ(plan.writes(), (Writes{{"gone", {{1, now_ms}}, 3}, {"back", {{2}}, 4}}));
}

TEST_F(AddressPlanTest, a_full_range_gives_the_longest_unused_but_none_that_caches_may_have) {
    store({"gone-later", {1, 2 * now_ms}});
    store({"gone-first", {2, 10}});
    store({"gone-just-now", {3, 1}});  // by a wrong clock
    store({"back", {4, 5}});
    auto plan = make_plan(4, 4);

    EXPECT_EQ(plan.review("a"), Outcome::done);
    EXPECT_EQ(plan.review("b"), Outcome::done);
    EXPECT_EQ(plan.review("c"), Outcome::full);
    EXPECT_EQ(plan.review("gone-first"), Outcome::later);

    EXPECT_EQ(
        plan.writes(),
        (Writes{{"gone-first", {}, 0}, {"a", {{2}}, {}}, {"gone-later", {}, 0}, {"b", {{1}}, {}}}));
}

TEST_F(AddressPlanTest, damaged_and_duplicate_records_are_mended) {
    store({"known", {1}, 1, 10, true});
    store({"unknown", {}, 2, 10, true});
    store({"gone", {}, 3, 10, true});
    store({"copy", {1}, 4, 20});
    auto plan = make_plan(10, 1);

    for (const auto* service : {"known", "unknown", "gone", "copy"}) plan.review(service);

    EXPECT_EQ(
        plan.writes(),
        (Writes{{"known", {{1}}, 1}, {"unknown", {{2}}, 2}, {"gone", {}, 3}, {"copy", {{3}}, 4}}));
}

TEST_F(AddressPlanTest, a_number_beyond_a_smaller_range_is_replaced_only_when_that_is_allowed) {
    store({"web", {300}});
    auto early = make_plan(254, 300);
    auto late = make_plan(254, 300, true);

    EXPECT_EQ(early.review("web"), Outcome::later);
    EXPECT_EQ(late.review("web"), Outcome::done);

    EXPECT_EQ(early.writes(), Writes());
    EXPECT_EQ(late.writes(), (Writes{{"web", {{1}}, 0}}));
}

TEST_F(AddressPlanTest, after_a_restore_a_quarter_to_a_half_of_the_free_numbers_is_skipped) {
    for (std::uint32_t number = 1; number <= 96; ++number)
        store({"s" + std::to_string(number), {number}});
    for (const std::uint32_t random : {0U, 1U}) {
        auto plan = make_plan(104, 96);

        plan.skip_ahead(random);
        plan.review("new");

        EXPECT_EQ(plan.writes(), (Writes{{"new", {{99 + random}}, {}}}));
    }
}

TEST_F(AddressPlanTest, ten_thousand_services_get_consecutive_numbers) {
    auto plan = make_plan(131'070, 0);

    for (int i = 0; i < 10'000; ++i) plan.review("s" + std::to_string(i));

    EXPECT_EQ(plan.writes().size(), 10'000U);
    EXPECT_EQ(plan.last(), 10'000U);
}

}  // namespace
}  // namespace agent::connections
