#include "agent/discovery/catalog/instances.hpp"

#include <gtest/gtest.h>

#include <algorithm>
#include <map>
#include <random>
#include <set>
#include <string>
#include <vector>

namespace agent::catalog {
namespace {

InstanceView numbered(unsigned number, std::int64_t since_ms = 0, Hold hold = Hold::none) {
    InstanceRecord record;
    record.node = "host" + std::to_string(10'000 + number / 10);
    record.service.id = std::to_string(100'000 + number);
    InstanceView instance(PackedRecord(record), {}, {}, since_ms);
    instance.set_hold(hold);
    return instance;
}

Instances first_numbers(unsigned count) {
    std::vector<InstanceView> all;
    all.reserve(count);
    for (unsigned number = 0; number < count; ++number) all.push_back(numbered(number));
    return all;
}

using Versions = std::map<std::string, std::int64_t>;  // since_ms by id

Versions versions_of(const Instances& instances) {
    Versions versions;
    for (const auto& one : instances) versions.emplace(one.record.id(), one.since_ms);
    return versions;
}

Versions with_changes(Versions versions, const std::vector<Instances::Change>& changes) {
    for (const auto& [before, after] : changes) {
        EXPECT_TRUE(before == nullptr || after == nullptr || before->since_ms != after->since_ms);
        if (before != nullptr) versions.erase(std::string(before->record.id()));
        if (after != nullptr) versions.emplace(after->record.id(), after->since_ms);
    }
    return versions;
}

TEST(Instances, a_change_shares_all_blocks_but_one) {
    const auto before = first_numbers(1000);

    const auto after = before.changed({&before[500]}, {numbered(500, 7)});

    std::set<const void*> blocks;
    for (const auto* list : {&before, &after})
        for (const auto& block : list->blocks()) blocks.insert(block.instances.get());
    EXPECT_EQ(blocks.size(), before.blocks().size() + 1);
    const auto changes = after.changes_since(before);
    ASSERT_EQ(changes.size(), 1U);
    EXPECT_EQ(changes[0].before, &before[500]);
    EXPECT_EQ(changes[0].after, &after[500]);
    EXPECT_EQ(before[500].since_ms, 0);
}

TEST(Instances, are_found_by_node_and_id_but_not_if_they_are_held) {
    const auto all = first_numbers(200);
    const auto list = all.changed({&all[45]}, {numbered(45, 0, Hold::many)});

    EXPECT_EQ(list.on_node("host10004").size(), 9U);
    EXPECT_EQ(&list.with_id("host10004", "100046").front(), &list[45]);
    EXPECT_TRUE(list.with_id("host10004", "100045").empty());
    EXPECT_TRUE(list.on_node("host1").empty());
    EXPECT_EQ(&list.held().front(), &list.back());
    EXPECT_EQ(list.place_of(list.back()), 199U);
    EXPECT_EQ(list.changes_since(all).size(), 2U);
    EXPECT_TRUE(Instances().held().empty());
}

TEST(Instances, follow_random_changes_and_tell_them_since_any_earlier_list) {
    std::minstd_rand random(1);
    Versions expected;
    std::vector<Instances> lists(1);
    for (std::int64_t step = 1; step <= 300; ++step) {
        std::set<unsigned> numbers;
        for (auto left = random() % (step % 10 == 0 ? 600 : 4); left > 0; --left)
            numbers.insert(static_cast<unsigned>(random() % 600));
        std::vector<const InstanceView*> gone;
        std::vector<InstanceView> come;
        for (const auto number : numbers) {
            const auto one = numbered(number, step);
            const std::string id(one.record.id());
            if (expected.erase(id) > 0)
                gone.push_back(&lists.back().with_id(one.record.node(), id).front());
            if (random() % 8 < (step / 50 % 2 == 0 ? 2U : 8U)) continue;  // It grows and shrinks.
            expected[id] = step;
            come.push_back(one);
        }
        const auto list = lists.back().changed(gone, come);

        ASSERT_EQ(versions_of(list), expected) << "step " << step;
        ASSERT_EQ(list.size(), expected.size());
        ASSERT_TRUE(std::is_sorted(list.begin(), list.end(), in_order));
        const auto& earlier = lists[random() % lists.size()];
        ASSERT_EQ(with_changes(versions_of(earlier), list.changes_since(earlier)), expected);
        lists.push_back(list);
    }
}

}  // namespace
}  // namespace agent::catalog
