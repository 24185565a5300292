#include "coord/server/member_lag.hpp"

#include <gtest/gtest.h>

#include <utility>

namespace coord {
namespace {

// Servers 1 to 3 vote, 4 to 7 are stand-bys. This one is the last.
struct MemberLagTest : testing::Test {
    MemberLagTest() {
        list.index = 1000;
        for (std::uint64_t id = 1; id <= 7; ++id) {
            const auto role = id <= 3 ? ListedServer::Role::voter : ListedServer::Role::standby;
            list.servers.push_back({id, "", role, id == 1, true, 0});
        }
    }
    // The log grows by `entries` in each second, and this server applies `applies` of them.
    void pass(int seconds, std::uint64_t entries, std::uint64_t applies) {
        for (int i = 0; i < seconds; ++i) {
            list.index += entries;
            applied = std::min(applied + applies, list.index);
            lag.tick(now += std::chrono::seconds(1));
            if (done && is_answered) std::exchange(done, nullptr)(list);
        }
    }

    MemberLag::Time now;
    Standing standing{Role::follower, Term{1}, MemberId{1}, true};
    MemberStatus self{{MemberId{7}, "", MemberRole::standby}, true, Index{0}};
    MembershipAnswer list;
    std::uint64_t applied = 1000;
    bool is_answered = true;
    MemberOrders::Done done;
    MemberLag lag{{[this] { return self.member.id; },
                   [this] { return standing; },
                   [this] { return std::vector{self}; },
                   [this] { return Index{applied}; },
                   [this](MemberOrders::Done given) { done = std::move(given); }}};
};

TEST_F(MemberLagTest, a_stand_by_that_is_many_entries_but_little_time_behind_is_not_late) {
    pass(2, 50'000, 0);
    pass(60, 50'000, 50'000);

    EXPECT_FALSE(lag.is_late());
}

TEST_F(MemberLagTest, a_stand_by_that_applies_nothing_is_late_until_it_has_caught_up) {
    pass(5, 1, 0);
    EXPECT_FALSE(lag.is_late());
    pass(1, 1, 0);
    EXPECT_TRUE(lag.is_late());
    pass(10, 1, 0);

    for (int second = 0; second < 60; ++second) {
        pass(1, 1, 1);
        EXPECT_TRUE(lag.is_late()) << "it remains 16 seconds behind";
    }
    pass(3, 1, 100);
    EXPECT_FALSE(lag.is_late());
}

TEST_F(MemberLagTest, a_stand_by_is_late_if_the_answers_of_its_leader_are) {
    is_answered = false;
    pass(6, 0, 0);
    EXPECT_TRUE(lag.is_late());

    is_answered = true;
    list.servers.back().behind.reset();  // After a timeout, a server lists what it knows itself.
    pass(6, 0, 0);
    EXPECT_TRUE(lag.is_late());
}

TEST_F(MemberLagTest, a_stand_by_is_not_late_if_most_stand_bys_are_as_slow) {
    list.index = 9000;
    list.servers[3].behind = list.servers[4].behind = 8000;
    pass(20, 0, 0);
    EXPECT_FALSE(lag.is_late());

    list.servers[3].connected = false;
    pass(20, 0, 0);
    EXPECT_TRUE(lag.is_late());
}

TEST_F(MemberLagTest, entries_that_no_majority_has_do_not_count) {
    list.index = 9000;
    list.servers[1].behind = list.servers[2].behind = 8000;

    pass(20, 0, 0);

    EXPECT_FALSE(lag.is_late());
}

TEST_F(MemberLagTest, neither_a_voter_nor_a_server_without_a_leader_is_late) {
    pass(10, 1, 0);
    ASSERT_TRUE(lag.is_late());

    standing.leader = MemberId{0};
    pass(10, 1, 0);
    EXPECT_FALSE(lag.is_late());

    standing.leader = MemberId{1};
    self.member.role = MemberRole::voter;
    pass(10, 1, 0);
    EXPECT_FALSE(lag.is_late());
}

TEST_F(MemberLagTest, others_have_room_if_the_leader_and_a_majority_of_the_voters_have) {
    const auto has_room_with = [&](const auto& change) {
        auto changed = list;
        change(changed.servers);
        return others_have_room(MemberId{2}, changed);
    };
    list.servers[1].is_full = true;

    EXPECT_TRUE(has_room_with([](auto& servers) { servers[3].is_full = true; })) << "a stand-by";
    EXPECT_FALSE(has_room_with([](auto& servers) { servers[2].is_full = true; }));
    EXPECT_FALSE(has_room_with([](auto& servers) { servers[2].connected = false; }));
    EXPECT_FALSE(has_room_with([](auto& servers) { servers[2].behind.reset(); }));
    EXPECT_FALSE(has_room_with([](auto& servers) { servers[1].behind.reset(); }))
        << "the list is not the leader's";
}

TEST_F(MemberLagTest, others_have_no_room_while_the_leader_is_full) {
    EXPECT_TRUE(others_have_room(MemberId{7}, list));

    list.servers[0].is_full = true;

    EXPECT_FALSE(others_have_room(MemberId{7}, list));
}

TEST_F(MemberLagTest, a_server_needs_its_leader_and_every_voter_that_the_leader_reaches) {
    std::vector<MemberStatus> members{{{MemberId{1}, "", MemberRole::voter}, true},
                                      {{MemberId{3}, "", MemberRole::voter}, true},
                                      {{MemberId{4}, "", MemberRole::standby}, false}};
    const auto is_synced = [&] { return find_lack(MemberId{2}, list, members, {}).empty(); };
    EXPECT_TRUE(is_synced());

    members[1].connected = false;
    EXPECT_FALSE(is_synced());
    list.servers[2].connected = false;
    EXPECT_TRUE(is_synced()) << "that voter does not run";
    list.servers[1].behind.reset();
    EXPECT_FALSE(is_synced()) << "the list is not the leader's";
    EXPECT_FALSE(find_lack(MemberId{9}, list, members, {}).empty()) << "it is no member";
}

TEST_F(MemberLagTest, a_stand_by_lacks_a_vote_only_if_it_is_about_to_get_one) {
    using Goal = MemberPlan::Goal;
    const auto is_synced = [&](const MemberPlans& plans) {
        return find_lack(MemberId{7}, list, {self}, plans).empty();
    };
    const MemberPlans pair{{MemberId{6}, {Goal::invited}}, {MemberId{7}, {Goal::invited}}};

    EXPECT_TRUE(is_synced({}));
    EXPECT_TRUE(is_synced({{MemberId{7}, {Goal::demoted}}}));
    EXPECT_FALSE(is_synced({{MemberId{7}, {Goal::voter}}}));
    EXPECT_FALSE(is_synced(pair));
    list.servers[5].connected = false;
    EXPECT_TRUE(is_synced(pair)) << "it has no partner";
    list.servers[5].role = ListedServer::Role::voter;
    EXPECT_FALSE(is_synced(pair)) << "its partner has a vote already";
}

}  // namespace
}  // namespace coord
