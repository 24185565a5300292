#include "coord/recipe/mirror.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace coord {
namespace {

using testing::ElementsAre;
using testing::IsEmpty;

// Mirrors numbers below /root. Other text is malformed, and nothing at all belongs to others.
class MirrorTest : public testing::Test {
protected:
    static Parsed<int> read(const std::string&, const CachedZnode& znode) {
        if (znode.data.empty()) return {};
        const bool is_number = znode.data.find_first_not_of("0123456789") == std::string::npos;
        return is_number ? Parsed<int>{std::stoi(znode.data), {}} : Parsed<int>{{}, "no number"};
    }
    MirrorTest() {
        mirror.subscribe([this](const auto& step) {
            steps.push_back(step->zxid);
            changes.clear();
            for (const auto& [before, after] : step->changes)
                changes.emplace_back(before ? *before : -1, after ? *after : -1);
        });
    }
    void put(const std::string& name, const std::string& data) {
        mirror.put({"/root/" + name, data, {}});
    }

    MetricSet metrics;
    SkippedZnodes malformed{"test", metrics, "malformed", ""};
    SkippedZnodes over_limit{"test", metrics, "over_limit", ""};
    Mirror<int> mirror{
        {.read = read, .malformed = malformed, .entries_max = 3, .over_limit = over_limit}};
    std::vector<Zxid> steps;
    std::vector<std::pair<int, int>> changes;  // -1: none
};

TEST_F(MirrorTest, publishes_each_entry_as_it_was_and_as_it_is) {
    put("a%2Fb", "1");
    put("c", "2");
    EXPECT_FALSE(mirror.is_published());
    mirror.publish(Zxid{7});
    EXPECT_THAT(steps, ElementsAre(Zxid{7}));
    EXPECT_THAT(changes, ElementsAre(std::pair(-1, 1), std::pair(-1, 2)));
    EXPECT_EQ(*mirror.find("a/b"), 1);
    EXPECT_TRUE(mirror.is_published());

    put("a%2Fb", "3");
    put("a%2Fb", "4");
    put("short", "5");
    mirror.removed("/root/short");
    mirror.removed("/root/c");
    mirror.publish(Zxid{8});

    EXPECT_THAT(changes, ElementsAre(std::pair(1, 4), std::pair(2, -1)));
    EXPECT_EQ(mirror.entries().size(), 1U);
}

TEST_F(MirrorTest, has_a_first_step_without_entries) {
    mirror.publish(Zxid{1});

    EXPECT_EQ(steps.size(), 1U);
    EXPECT_THAT(changes, IsEmpty());
    EXPECT_TRUE(mirror.is_published());
}

TEST_F(MirrorTest, skips_and_counts_what_is_no_entry) {
    put("a", "1");
    put("b", "1");
    mirror.publish(Zxid{1});

    put("a", "text");
    put("%61", "1");
    put("b", "");
    mirror.publish(Zxid{2});

    EXPECT_THAT(changes, ElementsAre(std::pair(1, -1), std::pair(1, -1)));
    EXPECT_EQ(metrics.read().front().value, 2);
}

TEST_F(MirrorTest, takes_no_more_entries_than_its_limit) {
    for (const auto* name : {"a", "b", "c", "d"}) put(name, "1");
    put("a", "2");

    EXPECT_TRUE(mirror.is_full());
    EXPECT_EQ(mirror.find("d"), nullptr);
    EXPECT_EQ(*mirror.find("a"), 2);
    EXPECT_EQ(metrics.read().back().value, 1);
}

TEST_F(MirrorTest, names_entries_of_several_levels_by_their_path) {
    Mirror<int> deep({.read = read, .malformed = malformed, .root = "/root"});
    deep.put({"/root/a", "1", {}});
    deep.put({"/root/a/x", "2", {}});
    deep.put({"/root/b/x", "3", {}});
    deep.removed("/root/b/x");

    EXPECT_EQ(deep.entries().size(), 2U);
    EXPECT_EQ(*deep.find("a"), 1);
    EXPECT_EQ(*deep.find("a/x"), 2);
}

TEST_F(MirrorTest, keeps_what_was_restored_until_everything_is_read) {
    mirror.restore("gone", std::make_shared<const int>(1));
    mirror.restore("here", std::make_shared<const int>(2));
    EXPECT_EQ(*mirror.find("gone"), 1);
    EXPECT_FALSE(mirror.is_published());

    put("here", "3");
    mirror.publish(Zxid{1});

    EXPECT_THAT(changes, ElementsAre(std::pair(1, -1), std::pair(2, 3)));
}

}  // namespace
}  // namespace coord
