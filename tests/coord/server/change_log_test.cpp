#include "coord/server/change_log.hpp"

#include "coord/tree/state_machine.hpp"

#include <gtest/gtest.h>

namespace coord {
namespace {

struct ChangeLogTest : testing::Test {
    static constexpr std::size_t plenty = 1'000'000;

    void
    change(std::int64_t zxid, std::string path, EventType type = EventType::node_data_changed) {
        changes.add({type, std::move(path), true, false}, Zxid{zxid});
    }
    // Returns the changed paths, or "unknown".
    std::vector<std::string> after(std::int64_t seen, std::string_view top = "/") {
        const auto missed = changes.after(Zxid{seen}, {top}, {}, plenty);
        if (!missed) return {"unknown"};
        std::vector<std::string> paths;
        for (const auto& change : missed->changes) paths.push_back(change.path);
        return paths;
    }
    using Paths = std::vector<std::string>;

    ChangeLog changes{10'000};
};

TEST_F(ChangeLogTest, lists_changes_of_a_subtree_after_a_zxid) {
    change(1, "/a/x");
    change(2, "/ab");
    change(3, "/a");
    change(4, "/a/y", EventType::node_deleted);

    EXPECT_EQ(after(0, "/a"), (Paths{"/a/x", "/a", "/a/y"}));
    EXPECT_EQ(after(1, "/a"), (Paths{"/a", "/a/y"}));
    EXPECT_EQ(after(4, "/a"), Paths{});
    EXPECT_EQ(after(1), (Paths{"/ab", "/a", "/a/y"}));
    EXPECT_EQ(changes.after(Zxid{3}, {"/a"}, {}, plenty)->changes.front().type,
              EventType::node_deleted);
}

TEST_F(ChangeLogTest, omits_changes_of_child_lists_like_recursive_watches) {
    changes.add({EventType::node_children_changed, "/a", false, true}, Zxid{1});

    EXPECT_EQ(after(0), Paths{});
}

TEST_F(ChangeLogTest, returns_nothing_for_the_time_before_its_start) {
    change(1, "/a");
    changes.clear(Zxid{5});
    change(6, "/b");

    EXPECT_EQ(after(4), Paths{"unknown"});
    EXPECT_EQ(after(5), Paths{"/b"});
}

TEST_F(ChangeLogTest, drops_whole_transactions_the_oldest_first) {
    for (int zxid = 1; zxid <= 100; ++zxid) {
        for (const auto* path : {"/a", "/b", "/c"}) change(zxid, path);
    }

    const auto since = static_cast<std::int64_t>(changes.since());
    EXPECT_GT(since, 1);
    EXPECT_EQ(after(since - 1), Paths{"unknown"});
    EXPECT_EQ(after(since).size(), static_cast<std::size_t>(100 - since) * 3);
}

TEST_F(ChangeLogTest, drops_a_transaction_larger_than_the_log) {
    change(1, "/a");
    for (int i = 0; i < 1000; ++i) change(2, "/b/" + std::to_string(i));

    EXPECT_EQ(after(1), Paths{"unknown"});
    EXPECT_EQ(after(2), Paths{});
}

TEST_F(ChangeLogTest, returns_pages_that_end_with_a_transaction) {
    for (int zxid = 1; zxid <= 5; ++zxid) {
        for (const auto* path : {"/a", "/b", "/c"}) change(zxid, path);
    }

    std::size_t pages = 0;
    std::size_t found = 0;
    MissedChanges page{Zxid{0}, false};
    for (; !page.is_all; ++pages, found += page.changes.size()) {
        page = changes.after(page.through, {"/"}, {}, 7).value();
        EXPECT_EQ(page.changes.size() % 3, 0U);
    }

    EXPECT_EQ(pages, 3U);
    EXPECT_EQ(found, 15U);
    EXPECT_EQ(page.through, Zxid{5});
}

TEST_F(ChangeLogTest, omits_znodes_that_the_client_may_not_read) {
    const std::vector<Acl> secret{{perm::all, {"digest", "bob:x"}}};
    changes.add({EventType::node_created,
                 "/secret",
                 true,
                 false,
                 std::make_shared<const std::vector<Acl>>(secret)},
                Zxid{1});

    EXPECT_EQ(after(0), Paths{});
    EXPECT_EQ(changes.after(Zxid{0}, {"/"}, {{"digest", "bob:x"}}, plenty)->changes.size(), 1U);
}

}  // namespace
}  // namespace coord
