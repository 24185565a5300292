#include "tests/agent/consul/records.hpp"

#include <gtest/gtest.h>

namespace agent::consul {
namespace {

using std::chrono::milliseconds;

TEST(ConsulRecords, tell_what_has_changed_once) {
    ConsulRecords records;
    records.put(znode_of(session_id('a'), test_session()));
    records.put({lock_delay_path("app/lock"), "15s", {}});

    auto changes = records.take_changes(CatalogIndex{9});

    EXPECT_EQ(changes.index, CatalogIndex{9});
    ASSERT_EQ(changes.sessions.size(), 1U);
    EXPECT_EQ(changes.sessions.front().after->node, "host1");
    EXPECT_EQ(changes.delayed, std::vector<std::string>{"app/lock"});
    EXPECT_EQ(records.lock_delays().at("app/lock"), milliseconds(15'000));

    records.removed(session_path(session_id('a')));
    records.removed(lock_delay_path("app/lock"));
    changes = records.take_changes(CatalogIndex{10});
    ASSERT_EQ(changes.sessions.size(), 1U);
    EXPECT_EQ(changes.sessions.front().before->id, session_id('a'));
    EXPECT_FALSE(changes.sessions.front().after);
    EXPECT_TRUE(records.lock_delays().empty());
    EXPECT_TRUE(records.take_changes(CatalogIndex{11}).sessions.empty());
}

TEST(ConsulRecords, give_no_owner_more_sessions_than_are_still_free) {
    ConsulRecords records(8);
    const auto add = [&](char id, const std::string& owner) {
        auto session = test_session();
        session.owner = owner;
        records.put(znode_of(session_id(id), session));
        records.take_changes(CatalogIndex{1});
    };

    for (const char id : {'1', '2', '3', '4'}) {
        EXPECT_TRUE(records.has_room("1000@host1"));
        add(id, "1000@host1");
        add(id, "1000@host1");
    }

    EXPECT_FALSE(records.has_room("1000@host1"));
    EXPECT_TRUE(records.has_room("0@host1"));
    records.removed(session_path(session_id('1')));
    records.take_changes(CatalogIndex{2});
    EXPECT_TRUE(records.has_room("1000@host1"));
}

// Any client may write these znodes.
TEST(ConsulRecords, skip_what_is_no_session) {
    ConsulRecords records;
    for (const auto* content : {"", "[]", "{", R"({"ttl":"1s"})", R"({"behavior":"burn"})"})
        records.put({session_path(session_id('a')), content, {}});
    records.put({"/roster/consul", "", {}});
    records.put({"/roster/consul/sessions", "", {}});
    records.put({"/roster/consul/other/x", "", {}});
    records.put({lock_delay_path("k"), "for ever", {}});

    EXPECT_TRUE(records.sessions().empty());
    EXPECT_EQ(records.metrics().back().value, 5);
    EXPECT_EQ(records.lock_delays().at("k"), lock_delay_max);
}

}  // namespace
}  // namespace agent::consul
