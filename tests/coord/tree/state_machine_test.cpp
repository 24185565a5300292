#include "coord/tree/state_machine.hpp"

#include "tests/support/tree_machine.hpp"

#include <gtest/gtest.h>

#include <map>
#include <string>
#include <vector>

namespace coord {
namespace {

TEST(StateMachine, starts_with_the_same_system_znodes_as_zookeeper) {
    const Machine machine;

    EXPECT_EQ(machine.tree.znode_count(), 4U);
    EXPECT_EQ(machine.stat("/").num_children, 1);
    EXPECT_EQ(machine.stat("/").cversion, -1);
    EXPECT_EQ(machine.stat("/zookeeper").cversion, -2);
    EXPECT_EQ(machine.stat("/zookeeper").num_children, 2);
    EXPECT_EQ(machine.stat("/zookeeper/config").aversion, -1);
    EXPECT_EQ(machine.stat("/zookeeper/quota"), Stat());
    EXPECT_EQ(machine.data("/zookeeper/config"), "");
}

TEST(StateMachine, uses_one_zxid_per_command_even_if_it_fails) {
    Machine machine;
    const auto before = static_cast<std::int64_t>(machine.tree.last_zxid());

    EXPECT_EQ(machine.create("/a").zxid, Zxid{before + 1});
    EXPECT_EQ(machine.create("/a").zxid, Zxid{before + 2});
    EXPECT_EQ(machine.open(bob).zxid, Zxid{before + 3});
    EXPECT_EQ(machine.close(bob).zxid, Zxid{before + 4});
    EXPECT_EQ(machine.apply(OpCode::create, "").zxid, Zxid{before + 5});
    EXPECT_EQ(machine.tree.last_zxid(), Zxid{before + 5});
}

TEST(StateMachine, opens_sessions_and_lists_them_by_id) {
    Machine machine;
    machine.open(bob, 5000, 'b');

    const auto views = machine.tree.sessions();
    ASSERT_EQ(views.size(), 2U);
    EXPECT_EQ(views[0].id, alice);
    EXPECT_EQ(views[1].id, bob);
    const auto found = machine.tree.find_session(bob);
    ASSERT_TRUE(found);
    EXPECT_EQ(found->timeout.count(), 5000);
    EXPECT_EQ(found->password_hash.octets[15], 'b');
    EXPECT_FALSE(machine.tree.find_session(nobody));
}

TEST(StateMachine, refuses_reserved_session_ids) {
    Machine machine;

    EXPECT_EQ(machine.open(SessionId{0}).error, Errc::bad_arguments);
    EXPECT_EQ(machine.open(SessionId{INT64_MIN}).error, Errc::bad_arguments);
    EXPECT_EQ(machine.open(SessionId{-1}).error, Errc::bad_arguments);
    EXPECT_EQ(machine.open(alice, 10000, 'x').error, Errc::bad_arguments);
}

TEST(StateMachine, closing_a_session_removes_its_ephemerals_in_path_order_at_one_zxid) {
    Machine machine;
    machine.create("/p");
    machine.create("/p/b", CreateMode::ephemeral);
    machine.create("/a", CreateMode::ephemeral);
    machine.create("/stays");

    const auto closed = machine.close(alice);

    EXPECT_EQ(closed.error, Errc::ok);
    EXPECT_EQ(closed.closed_sessions, std::vector{alice});
    ASSERT_EQ(closed.events.size(), 4U);
    EXPECT_EQ(closed.events[0].path, "/a");
    EXPECT_EQ(closed.events[1].path, "/");
    EXPECT_EQ(closed.events[2].path, "/p/b");
    EXPECT_EQ(closed.events[3].path, "/p");
    EXPECT_EQ(machine.stat("/").pzxid, closed.zxid);
    EXPECT_EQ(machine.stat("/p").pzxid, closed.zxid);
    EXPECT_TRUE(machine.has("/stays"));
    EXPECT_FALSE(machine.has("/a"));
    EXPECT_FALSE(machine.tree.find_session(alice));
    EXPECT_EQ(machine.tree.ephemeral_count(), 0U);
}

TEST(StateMachine, a_closed_session_cannot_write_or_close_again) {
    Machine machine;
    machine.create("/a");
    machine.close(alice);

    EXPECT_EQ(machine.create("/b").error, Errc::session_expired);
    EXPECT_EQ(machine.remove("/a").error, Errc::session_expired);
    EXPECT_EQ(machine.set("/a", "x").error, Errc::session_expired);
    EXPECT_EQ(machine.set_acl("/a", open_acl_unsafe).error, Errc::session_expired);
    EXPECT_EQ(machine.apply(OpCode::multi, MultiBody().remove("/a").done()).error,
              Errc::session_expired);
    const auto closed = machine.close(alice);
    EXPECT_EQ(closed.error, Errc::session_expired);
    EXPECT_TRUE(closed.closed_sessions.empty());
}

TEST(StateMachine, a_reset_ends_every_session_and_jumps_ahead_of_all_earlier_zxids) {
    Machine machine;
    machine.open(bob);
    machine.create("/p");
    machine.create("/p/a", CreateMode::ephemeral);
    const auto before = machine.tree.last_zxid();

    Command command;
    command.op = OpCode::reset_sessions;
    const auto anew = machine.tree.apply(command);

    EXPECT_EQ(anew.error, Errc::ok);
    EXPECT_EQ(anew.closed_sessions, (std::vector{alice, bob}));
    EXPECT_TRUE(machine.tree.sessions().empty());
    EXPECT_EQ(machine.tree.ephemeral_count(), 0U);
    EXPECT_FALSE(machine.has("/p/a"));
    EXPECT_TRUE(machine.has("/p"));
    ASSERT_EQ(anew.events.size(), 2U);
    EXPECT_EQ(anew.events[0].path, "/p/a");
    EXPECT_EQ(machine.tree.last_zxid(), anew.zxid);
    EXPECT_GT(static_cast<std::int64_t>(anew.zxid),
              static_cast<std::int64_t>(before) + 1'000'000'000'000);
    EXPECT_EQ(machine.create("/q").error, Errc::session_expired);
}

TEST(StateMachine, an_operation_that_is_not_a_write_is_unimplemented) {
    Machine machine;

    EXPECT_EQ(machine.apply(OpCode::check, Machine::body_of(RemoveRequest{"/", -1})).error,
              Errc::unimplemented);
    EXPECT_EQ(machine.apply(OpCode::get_data, "").error, Errc::unimplemented);
    EXPECT_EQ(machine.apply(OpCode{77}, "").error, Errc::unimplemented);
}

TEST(StateMachine, a_restored_one_continues_like_the_original) {
    Machine machine;
    machine.open(bob);
    machine.create("/q");
    machine.create("/q/n-", CreateMode::persistent_sequential);
    machine.create("/q/e", CreateMode::ephemeral);
    machine.remove("/q/n-0000000000");
    machine.create_ttl("/ttl", 5);
    machine.set_acl("/q", std::vector<Acl>{{perm::all, {"ip", "127.0.0.1"}}});
    Machine copy;
    copy.tree = StateMachine::restore(in_chunks(machine.snapshot(), 7)).value();

    for (auto* each : {&machine, &copy}) {
        each->create("/q/n-", CreateMode::persistent_sequential);
        each->set("/ttl", "late");
        each->close(alice);
    }

    EXPECT_EQ(copy.children("/q"), (std::vector<std::string>{"n-0000000002"}));
    EXPECT_EQ(copy.tree.last_zxid(), machine.tree.last_zxid());
    EXPECT_EQ(copy.tree.data_bytes(), machine.tree.data_bytes());
    EXPECT_EQ(copy.tree.due_for_removal(1006, 9), (std::vector<std::string>{"/ttl"}));
    EXPECT_EQ(to_hex(copy.snapshot()), to_hex(machine.snapshot()));
}

TEST(StateMachine, lists_containers_and_ttl_znodes_due_for_removal) {
    Machine machine;
    machine.create_container("/used");
    machine.create("/used/child");
    machine.create_container("/unused");
    machine.create_ttl("/ttl", 500);
    machine.create("/plain");

    EXPECT_EQ(machine.tree.due_for_removal(1500, 9), std::vector<std::string>{});
    machine.remove("/used/child");

    EXPECT_EQ(machine.tree.due_for_removal(1500, 9), (std::vector<std::string>{"/used"}));
    EXPECT_EQ(machine.tree.due_for_removal(1501, 9), (std::vector<std::string>{"/used", "/ttl"}));
    EXPECT_EQ(machine.tree.due_for_removal(302000, 9).size(), 3U);
    EXPECT_EQ(machine.tree.due_for_removal(302000, 2).size(), 2U);
}

TEST(StateMachine, lists_the_ephemerals_of_each_session) {
    Machine machine;
    machine.open(bob);
    machine.create("/b", CreateMode::ephemeral);
    machine.create("/a", CreateMode::ephemeral);

    const auto all = machine.tree.ephemerals();

    ASSERT_EQ(all.size(), 1U);
    EXPECT_EQ(all[0].first, alice);
    EXPECT_EQ(all[0].second, (std::vector<std::string>{"/a", "/b"}));
    EXPECT_EQ(machine.tree.ephemeral_count(), 2U);
}

TEST(StateMachine, counts_the_sessions_with_ephemerals_below_a_path) {
    Machine machine;
    machine.create("/a");
    machine.create("/ab");
    machine.create("/ab/1", CreateMode::ephemeral);
    machine.create("/ab/2", CreateMode::ephemeral);
    const auto server = machine.tree.find_session(alice).value().owner;

    EXPECT_EQ(machine.tree.count_sessions("/ab"),
              (std::map<std::uint64_t, std::size_t>{{server, 1}}));
    EXPECT_TRUE(machine.tree.count_sessions("/a").empty());
}

TEST(StateMachine, events_require_permission_to_read_the_znode) {
    Machine machine;
    machine.ids = {{"ip", "10.0.0.1"}};
    const std::vector<Acl> closed{{31, machine.ids.front()}};

    auto events = machine.create("/closed", CreateMode::persistent, "", closed).events;
    for (auto& event : machine.set("/closed", "data").events) events.push_back(event);
    for (auto& event : machine.remove("/closed").events) events.push_back(event);

    ASSERT_EQ(events.size(), 5U);
    for (const auto& event : events) {
        const bool is_of_root = event.path == "/";
        EXPECT_EQ(StateMachine::may_receive(event, {{"ip", "127.0.0.1"}}), is_of_root);
        EXPECT_TRUE(StateMachine::may_receive(event, {{"ip", "10.0.0.1"}}));
    }
}

TEST(StateMachine, a_change_of_members_fires_watches_on_their_znode) {
    Machine machine;
    Command command;
    command.op = OpCode::publish_members;
    command.body = "server.1=10.0.0.1:2888:2888:participant";

    const auto outcome = machine.tree.apply(command);

    EXPECT_EQ(outcome.error, Errc::ok);
    ASSERT_EQ(outcome.events.size(), 1U);
    EXPECT_EQ(outcome.events[0].path, "/zookeeper/config");
    EXPECT_TRUE(outcome.events[0].to_data_watches);
    EXPECT_EQ(machine.data("/zookeeper/config"), command.body);
    EXPECT_EQ(machine.tree.members(), command.body);
}

TEST(StateMachine, reports_changes_that_a_restored_watch_has_missed) {
    Machine machine;
    machine.create("/same");
    machine.create("/changed");
    machine.create("/parent");
    const auto seen = machine.tree.last_zxid();
    machine.set("/changed", "new");
    machine.create("/parent/child");
    SetWatchesRequest request;
    request.relative_zxid = seen;
    request.data = {"/same", "/changed", "/gone"};
    request.exist = {"/same", "/never"};
    request.child = {"/same", "/parent", "/gone"};
    request.persistent = {"/p"};
    request.persistent_recursive = {"/r"};

    const auto caught = machine.tree.catch_up(request);

    using enum EventType;
    const auto state = KeeperState::sync_connected;
    EXPECT_EQ(caught.events,
              (std::vector<WatcherEvent>{{node_data_changed, state, "/changed"},
                                         {node_deleted, state, "/gone"},
                                         {node_created, state, "/same"},
                                         {node_children_changed, state, "/parent"},
                                         {node_deleted, state, "/gone"}}));
    ASSERT_EQ(caught.watches.size(), 3U);
    EXPECT_EQ(caught.watches[0].path, "/same");
    EXPECT_EQ(caught.watches[1].path, "/never");
    EXPECT_EQ(caught.watches[1].table, WatchTableKind::data);
    EXPECT_EQ(caught.watches[2].table, WatchTableKind::child);
    EXPECT_EQ(caught.persistent, std::vector<std::string>{"/p"});
    EXPECT_EQ(caught.persistent_recursive, std::vector<std::string>{"/r"});
}

// Applies entries, by default of member 1. The tests above apply commands without an entry.
struct MovingSessionsTest : testing::Test {
    MovingSessionsTest() {
        enter(1);
        machine.open(bob);
    }
    void enter(std::uint64_t member, std::uint64_t term = 5) {
        ASSERT_TRUE(machine.tree.begin({member, 7, ++sequences[member]}, term));
    }
    [[nodiscard]] SessionView session(SessionId id) const {
        return machine.tree.find_session(id).value();
    }

    Machine machine;
    std::map<std::uint64_t, std::uint64_t> sequences;
};

TEST_F(MovingSessionsTest, an_entry_is_applied_only_once) {
    EXPECT_FALSE(machine.tree.begin({1, 7, 1}, 5));
    EXPECT_TRUE(machine.tree.begin({1, 7, 2}, 5));
    Machine restored;
    restored.tree = StateMachine::restore(in_chunks(machine.snapshot(), 100)).value();
    EXPECT_FALSE(restored.tree.begin({1, 7, 2}, 5)) << "nor after a snapshot";
}

TEST_F(MovingSessionsTest, only_the_owning_server_writes_for_a_session) {
    machine.session = bob;
    EXPECT_EQ(machine.create("/a").error, Errc::ok);
    enter(2);
    EXPECT_EQ(machine.create("/b").error, Errc::session_moved);
    EXPECT_EQ(machine.close(bob).error, Errc::session_moved);

    EXPECT_EQ(machine.attach(bob, 3000).error, Errc::ok);

    EXPECT_EQ(session(bob).owner, 2U);
    EXPECT_EQ(session(bob).timeout, std::chrono::milliseconds(3000));
    EXPECT_EQ(machine.create("/b").error, Errc::ok);
    enter(1);
    EXPECT_EQ(machine.create("/c").error, Errc::session_moved);
}

TEST_F(MovingSessionsTest, attaching_requires_the_password) {
    enter(2);
    EXPECT_EQ(machine.attach(bob, 10000, 'x').error, Errc::session_expired);
    EXPECT_EQ(machine.attach(nobody).error, Errc::session_expired);
    EXPECT_EQ(machine.open(bob, 10000, 'p').error, Errc::bad_arguments);
    EXPECT_EQ(session(bob).owner, 1U);
}

TEST_F(MovingSessionsTest, an_expiry_is_void_in_another_term_or_after_a_move) {
    const auto seen = session(bob);
    enter(2);
    machine.attach(bob);
    enter(3);

    EXPECT_EQ(machine.expire(seen, 5).error, Errc::session_moved) << "it has moved on";
    EXPECT_EQ(machine.expire(session(bob), 4).error, Errc::session_moved) << "of an old leader";
    EXPECT_EQ(machine.expire(session(bob), 5).closed_sessions, std::vector{bob});
    EXPECT_FALSE(machine.tree.find_session(bob));
}

// A multi of a megabyte creates thousands of events. A copy for each could fill the memory of every
// server, and again at each start.
TEST(StateMachine, events_of_znodes_with_the_same_acl_share_one_copy) {
    Machine machine;
    const std::vector<Acl> acl{{perm::create | perm::read, {"ip", "127.0.0.1"}}};
    machine.create("/p", CreateMode::persistent, "", acl);

    const auto made =
        machine.apply(OpCode::multi, MultiBody().create("/p/a").create("/p/b").done());

    ASSERT_EQ(made.events.size(), 4U);
    EXPECT_EQ(made.events[0].acl, nullptr);
    ASSERT_NE(made.events[1].acl, nullptr);
    EXPECT_EQ(*made.events[1].acl, acl);
    EXPECT_EQ(made.events[3].acl, made.events[1].acl);
}

}  // namespace
}  // namespace coord
