#include "coord/server/member_upkeep.hpp"

#include <gtest/gtest.h>

#include <algorithm>
#include <optional>
#include <set>
#include <utility>

namespace coord {
namespace {

using Kind = MembershipOrder::Kind;
using Verdict = MembershipAnswer::Verdict;
using std::chrono_literals::operator""s;

MemberStatus member_status(std::uint64_t id, MemberRole role, bool connected) {
    return {{MemberId{id}, "10.0.0." + std::to_string(id) + ":2888", role}, connected, Index{9}};
}

// Three servers. This one is the first, and the leader.
struct MemberUpkeepTest : testing::Test {
    // The first tick may only write plans.
    void tick_at(std::chrono::seconds at) {
        for (int i = 0; i < 2; ++i) upkeep->tick(MemberOrders::Time(at));
    }
    void elect_another_leader() { upkeep.emplace(surroundings); }
    void answer(Verdict verdict) {
        MembershipAnswer given;
        given.verdict = verdict;
        std::exchange(done, nullptr)(given);
    }
    MembershipOrder take_order() {
        EXPECT_EQ(orders.size(), 1U);
        auto taken = orders.empty() ? MembershipOrder() : orders.front();
        orders.clear();
        return taken;
    }

    Standing standing{Role::leader, Term{1}, MemberId{1}, true};
    Member self{MemberId{1}, "10.0.0.1:2888", MemberRole::voter};
    std::vector<MemberStatus> members{member_status(1, MemberRole::voter, true),
                                      member_status(2, MemberRole::voter, true),
                                      member_status(3, MemberRole::voter, true)};
    std::set<MemberId> earlier_voters;
    std::vector<Member> waiting;
    std::vector<MembershipOrder> orders;
    MemberOrders::Done done;
    MemberPlans plans;
    bool commits_plans = true;
    MemberUpkeep::Surroundings surroundings{
        [this] { return standing; },
        [this] { return members; },
        [this](MemberId id) { return earlier_voters.contains(id); },
        [this] { return waiting; },
        [this] { return self; },
        [this](MembershipOrder order, MemberOrders::Done given) {
            orders.push_back(std::move(order));
            done = std::move(given);
        },
        [this] { return commits_plans ? std::optional(plans) : std::nullopt; },
        [this](MemberPlans written) { plans = std::move(written); },
        [this] { return invited; }};
    std::optional<MemberUpkeep> upkeep{surroundings};
    std::vector<Member> invited;
};

TEST_F(MemberUpkeepTest, an_unchanged_address_is_not_reported) {
    for (const auto role : {Role::leader, Role::follower}) {
        standing.role = role;
        tick_at(10s);
    }
    self.address.clear();  // it has no links of its own
    tick_at(20s);

    EXPECT_TRUE(orders.empty());
}

TEST_F(MemberUpkeepTest, a_new_address_is_reported_until_it_is_accepted) {
    standing.role = Role::follower;
    standing.leader = MemberId{2};
    standing.is_current = false;
    self.address = "10.0.0.1:2999";
    tick_at(1s);
    EXPECT_TRUE(orders.empty()) << "what it knows may be old";

    standing.is_current = true;
    tick_at(10s);
    const auto order = take_order();
    EXPECT_EQ(order.kind, Kind::relocate);
    EXPECT_EQ(order.member, 1U);
    EXPECT_EQ(order.address, "10.0.0.1:2999");
    tick_at(20s);
    EXPECT_TRUE(orders.empty()) << "one at a time";
    answer(Verdict::refused);
    tick_at(30s);
    EXPECT_EQ(take_order().kind, Kind::relocate);
    members[0].member.address = self.address;
    answer(Verdict::done);
    tick_at(40s);
    EXPECT_TRUE(orders.empty());
}

TEST_F(MemberUpkeepTest, a_new_server_replaces_a_lost_voter_at_the_same_address) {
    members[2].connected = false;
    waiting = {{MemberId{9}, members[2].member.address, MemberRole::spare}};
    tick_at(10s);
    EXPECT_TRUE(orders.empty()) << "it may be about to be reached";
    tick_at(10s + MemberUpkeep::settled);
    const auto removal = take_order();
    EXPECT_EQ(removal.kind, Kind::remove);
    EXPECT_EQ(removal.member, 3U);

    members.pop_back();
    elect_another_leader();
    tick_at(20s);
    const auto addition = take_order();
    EXPECT_EQ(addition.kind, Kind::add);
    EXPECT_EQ(addition.member, 9U);
    EXPECT_EQ(addition.address, "10.0.0.3:2888");
    members.push_back({{MemberId{9}, addition.address, MemberRole::standby}, true, Index{1}});
    waiting.clear();
    elect_another_leader();
    tick_at(21s);
    EXPECT_EQ(take_order().kind, Kind::promote);
    answer(Verdict::refused);  // it has not caught up
    tick_at(22s);
    EXPECT_EQ(take_order().kind, Kind::promote);
    members[2].member.role = MemberRole::voter;
    answer(Verdict::done);
    tick_at(23s);
    tick_at(24s);
    EXPECT_TRUE(orders.empty());
    EXPECT_TRUE(plans.empty());
}

TEST_F(MemberUpkeepTest, nothing_is_removed_before_the_plan_is_committed) {
    members[2].connected = false;
    waiting = {{MemberId{9}, members[2].member.address, MemberRole::spare}};
    tick_at(10s);
    upkeep->tick(MemberOrders::Time(20s));
    commits_plans = false;
    tick_at(21s);
    EXPECT_EQ(plans.at(MemberId{9}).address, "10.0.0.3:2888");

    members[2].connected = commits_plans = true;
    tick_at(22s);

    EXPECT_TRUE(orders.empty());
    EXPECT_TRUE(plans.empty()) << "the member is back";
}

TEST_F(MemberUpkeepTest, a_successor_that_loses_its_disk_passes_its_vote_on) {
    members[2] = member_status(3, MemberRole::standby, false);
    plans[MemberId{3}] = {MemberPlan::Goal::voter};
    waiting = {{MemberId{9}, members[2].member.address, MemberRole::spare}};

    tick_at(10s);
    tick_at(20s);

    EXPECT_EQ(plans.at(MemberId{9}).goal, MemberPlan::Goal::voter);
}

TEST_F(MemberUpkeepTest, the_replacement_of_a_stand_by_is_a_stand_by) {
    surroundings.invited = nullptr;
    elect_another_leader();
    members[2] = member_status(3, MemberRole::standby, false);
    waiting = {{MemberId{9}, members[2].member.address, MemberRole::spare}};
    tick_at(10s);
    tick_at(20s);
    EXPECT_EQ(take_order().kind, Kind::remove);
    members[2] = {{MemberId{9}, "10.0.0.3:2888", MemberRole::standby}, true, Index{1}};
    waiting.clear();
    answer(Verdict::done);

    tick_at(30s);

    EXPECT_TRUE(orders.empty());
}

TEST_F(MemberUpkeepTest, a_reachable_member_is_not_replaced) {
    waiting = {{MemberId{9}, members[2].member.address, MemberRole::spare},
               {MemberId{8}, "10.0.0.8:2888", MemberRole::spare}};
    tick_at(10s);
    tick_at(20s);
    members[2].connected = false;
    tick_at(21s);
    members[2].connected = true;
    tick_at(22s);
    members[2].connected = false;
    tick_at(24s);

    EXPECT_TRUE(orders.empty());
}

TEST_F(MemberUpkeepTest, only_the_leader_replaces_members) {
    standing.role = Role::follower;
    standing.leader = MemberId{2};
    members[2].connected = false;
    waiting = {{MemberId{9}, members[2].member.address, MemberRole::spare}};

    tick_at(10s);
    tick_at(20s);

    EXPECT_TRUE(orders.empty());
}

TEST_F(MemberUpkeepTest, a_successor_stays_out_if_an_operator_removes_it) {
    members[2] = member_status(3, MemberRole::standby, false);
    plans[MemberId{3}] = {MemberPlan::Goal::voter, members[2].member.address};
    tick_at(10s);

    members.pop_back();
    tick_at(20s);

    EXPECT_TRUE(orders.empty());
    EXPECT_TRUE(plans.empty());
}

TEST_F(MemberUpkeepTest, invited_servers_are_promoted_in_pairs) {
    members.resize(1);
    members[0].match = Index{1000};
    invited = {{MemberId{2}, "10.0.0.2:2888", MemberRole::spare}};
    tick_at(1s);
    const auto first = take_order();
    EXPECT_EQ(first.kind, Kind::add);
    EXPECT_EQ(first.member, 2U);
    members.push_back(member_status(2, MemberRole::standby, true));
    members[1].match = Index{1000};
    answer(Verdict::done);
    tick_at(2s);
    EXPECT_TRUE(orders.empty()) << "two voters are worse than one";

    members.push_back(member_status(3, MemberRole::standby, true));
    tick_at(3s);
    EXPECT_TRUE(orders.empty()) << "it has not caught up";
    members[2].match = Index{999};
    for (const std::size_t next : {1U, 2U}) {
        tick_at(std::chrono::seconds(3 + next));
        const auto promotion = take_order();
        EXPECT_EQ(promotion.kind, Kind::promote);
        EXPECT_EQ(promotion.member, number(members[next].member.id));
        members[next].member.role = MemberRole::voter;
        answer(Verdict::done);
    }
    tick_at(10s);
    EXPECT_TRUE(orders.empty());
    members[2].member.role = MemberRole::standby;
    earlier_voters = {members[2].member.id};
    elect_another_leader();
    tick_at(11s);
    earlier_voters.clear();  // The next leader's log begins later.
    elect_another_leader();
    tick_at(12s);
    EXPECT_TRUE(orders.empty()) << "an operator has taken its vote";
}

TEST_F(MemberUpkeepTest, invited_servers_remain_stand_bys_once_five_vote) {
    for (std::uint64_t id = 4; id <= 25; ++id)
        invited.push_back(member_status(id, MemberRole::spare, true).member);

    for (int second = 1; second < 100; ++second) {
        tick_at(std::chrono::seconds(second));
        if (orders.empty()) continue;
        const auto order = take_order();
        if (order.kind == Kind::add)
            members.push_back(member_status(order.member, MemberRole::standby, true));
        else
            members.at(order.member - 1).member.role = MemberRole::voter;
        answer(Verdict::done);
    }

    ASSERT_EQ(members.size(), 25U);
    for (std::size_t i = 0; i < members.size(); ++i)
        EXPECT_EQ(members[i].member.role, i < 5 ? MemberRole::voter : MemberRole::standby) << i;
}

// An earlier leader has added it to replace a removed server.
TEST_F(MemberUpkeepTest, an_even_number_of_voters_gets_one_more) {
    members.resize(2);
    members.push_back(member_status(7, MemberRole::standby, true));
    for (auto& member : members) member.match = Index{1000};

    tick_at(1s);

    const auto promotion = take_order();
    EXPECT_EQ(promotion.kind, Kind::promote);
    EXPECT_EQ(promotion.member, 7U);
}

// The third voter is dead, and the fourth server is a stand-by.
struct HealingTest : MemberUpkeepTest {
    HealingTest() {
        surroundings.healing = {3, 300s};
        surroundings.hand_over = [this] { has_handed_over = true; };
        elect_another_leader();
        members[2].connected = false;
        members.push_back(member_status(4, MemberRole::standby, true));
    }
    void execute(Kind kind, std::uint64_t member) {
        const auto order = take_order();
        ASSERT_EQ(std::pair(order.kind, order.member), std::pair(kind, member));
        const auto is_it = [&](const auto& one) { return one.member.id == MemberId{member}; };
        if (kind == Kind::remove) std::erase_if(members, is_it);
        if (kind == Kind::promote)
            std::ranges::find_if(members, is_it)->member.role = MemberRole::voter;
        answer(Verdict::done);
    }

    bool has_handed_over = false;
};

TEST_F(HealingTest, a_stand_by_gets_the_vote_before_the_dead_voter_is_removed) {
    members.push_back(member_status(5, MemberRole::standby, true));
    tick_at(0s);
    tick_at(299s);
    EXPECT_TRUE(orders.empty());

    tick_at(300s);
    execute(Kind::promote, 4);
    elect_another_leader();
    tick_at(301s);
    execute(Kind::remove, 3);
    tick_at(302s);
    EXPECT_TRUE(orders.empty());
    EXPECT_EQ(plans, (MemberPlans{{MemberId{3}, {MemberPlan::Goal::replaced}}}));
    tick_at(302s + MemberSwaps::removal_told_for);
    EXPECT_TRUE(plans.empty());
}

TEST_F(HealingTest, a_dead_voter_stays_without_a_fit_stand_by) {
    members.push_back(member_status(5, MemberRole::standby, true));
    members.push_back(member_status(6, MemberRole::standby, true));
    earlier_voters = {MemberId{4}};
    members[4].match = Index{0};
    members[5].is_full = true;

    tick_at(0s);
    tick_at(1000s);

    EXPECT_TRUE(orders.empty());
}

TEST_F(HealingTest, a_voter_that_comes_back_in_time_keeps_its_vote) {
    tick_at(0s);
    upkeep->tick(MemberOrders::Time(300s));
    members[2].connected = true;
    tick_at(301s);
    members[2].connected = false;
    tick_at(302s);
    tick_at(601s);

    EXPECT_TRUE(orders.empty());
}

TEST_F(HealingTest, a_dead_stand_by_is_removed) {
    std::swap(members[2].connected, members[3].connected);

    tick_at(0s);
    tick_at(300s);

    execute(Kind::remove, 4);
}

TEST_F(HealingTest, nothing_is_swapped_without_the_setting) {
    surroundings.healing = {};
    elect_another_leader();

    tick_at(0s);
    tick_at(100'000s);

    EXPECT_TRUE(orders.empty());
}

TEST_F(HealingTest, a_leader_that_an_operator_replaces_hands_over_first) {
    members[2].connected = true;
    const auto replace = [&](std::size_t by) {
        return upkeep->replace({Kind::replace, 1, members[by].member.address}).verdict;
    };
    EXPECT_EQ(replace(1), Verdict::refused) << "it votes already";
    EXPECT_EQ(replace(3), Verdict::done);

    tick_at(1s);
    execute(Kind::promote, 4);
    tick_at(2s);
    EXPECT_TRUE(has_handed_over && orders.empty());
    self = members[1].member;
    elect_another_leader();
    tick_at(3s);
    execute(Kind::remove, 1);
}

}  // namespace
}  // namespace coord
