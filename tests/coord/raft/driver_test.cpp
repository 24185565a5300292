#include "coord/raft/driver.hpp"

#include "tests/support/driver_cluster.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

namespace coord {
namespace {

using testing::ElementsAre;

constexpr MemberId one{1};

LogEntry configuration_of(std::size_t size) {
    return entry_of(Term{1}, EntryType::configuration, encode_configuration(voters(size)));
}

DriverOptions options_of_one() {
    DriverOptions options;
    options.id = one;
    options.address = "host1";
    return options;
}

// Starts at 1000 ms. Its log contains the configuration and `more`.
struct OneOfThree {
    explicit OneOfThree(Term term, std::vector<LogEntry> more = {}) {
        more.insert(more.begin(), configuration_of(3));
        driver.start(1000ms, {{term, {}}, {}, Index{1}, std::move(more)}, effects);
    }

    Driver driver{options_of_one()};
    Effects effects;
};

TEST(Driver, a_lone_voter_leads_at_once_in_a_new_term) {
    DriverCluster cluster(1);

    EXPECT_THAT(cluster.at(one).roles, ElementsAre(Role::leader));
    EXPECT_EQ(cluster.at(one).vote, (Vote{Term{2}, one}));
}

TEST(Driver, an_entry_is_committed_only_when_it_is_on_disk) {
    DriverCluster cluster(1);
    cluster.stall_disk(one, true);
    cluster.propose(one, "a");
    cluster.settle();
    EXPECT_TRUE(cluster.at(one).applied.empty());

    cluster.stall_disk(one, false);
    cluster.settle();

    EXPECT_THAT(cluster.at(one).applied, ElementsAre("a"));
}

TEST(Driver, a_restarted_lone_voter_applies_its_log_before_it_leads) {
    DriverCluster cluster(1);
    for (int i = 0; i < 5; ++i) cluster.propose(one, std::to_string(i));
    cluster.settle();
    cluster.propose(one, "never on disk");
    cluster.crash(one);

    cluster.start(one);

    EXPECT_THAT(cluster.at(one).applied, ElementsAre("0", "1", "2", "3", "4"));
    EXPECT_THAT(cluster.at(one).roles, ElementsAre(Role::leader));
    EXPECT_EQ(cluster.at(one).vote.term, Term{3});
}

TEST(Driver, a_restart_continues_after_the_snapshot) {
    DriverCluster cluster(1);
    cluster.propose(one, "a");
    cluster.propose(one, "b");
    cluster.settle();
    cluster.take_snapshot(one);
    EXPECT_TRUE(cluster.at(one).disk.empty());
    EXPECT_FALSE(cluster.at(one).driver->snapshot_point());
    cluster.propose(one, "c");
    cluster.settle();
    cluster.crash(one);

    cluster.start(one);

    EXPECT_THAT(cluster.at(one).applied, ElementsAre("c"));
    EXPECT_TRUE(cluster.at(one).driver->snapshot_point());
}

TEST(Driver, an_idle_lone_voter_stays_the_leader) {
    DriverCluster cluster(1);

    for (int i = 0; i < 5000; ++i) cluster.tick();

    EXPECT_THAT(cluster.at(one).roles, ElementsAre(Role::leader));
    EXPECT_GT(cluster.at(one).driver->deadline(), cluster.now());
}

TEST(Driver, only_the_leader_accepts_proposals) {
    DriverCluster cluster(3);
    const auto leader = cluster.elect();
    const MemberId follower{number(leader) % 3 + 1};
    Effects effects;

    const auto refused = cluster.at(follower).driver->propose(
        cluster.now(), EntryType::command, std::make_shared<const std::string>("x"), effects);

    EXPECT_EQ(refused.error(), make_error_code(boost::system::errc::not_connected));
    EXPECT_TRUE(effects.appends.empty());
}

TEST(Driver, three_members_elect_a_leader_and_apply_the_same_entries) {
    DriverCluster cluster(3);
    const auto leader = cluster.elect();
    for (int i = 0; i < 300; ++i) cluster.propose(leader, std::to_string(i));

    ASSERT_TRUE(cluster.run_until([&] {
        return cluster.at(MemberId{1}).applied.size() == 300 &&
               cluster.at(MemberId{2}).applied.size() == 300 &&
               cluster.at(MemberId{3}).applied.size() == 300;
    }));
}

TEST(Driver, a_majority_replaces_a_lost_leader_which_follows_when_it_returns) {
    DriverCluster cluster(3);
    const auto old = cluster.elect();
    cluster.propose(old, "a");
    cluster.settle();
    cluster.cut(old);
    for (int i = 0; i < 10; ++i) cluster.propose(old, "lost " + std::to_string(i));
    cluster.settle();

    const auto young = cluster.elect();
    ASSERT_NE(young, old);
    cluster.propose(young, "b");
    cluster.settle();
    cluster.heal();

    ASSERT_TRUE(cluster.run_until([&] { return cluster.at(old).applied.size() == 2; }));
    EXPECT_THAT(cluster.at(old).applied, ElementsAre("a", "b"));
    EXPECT_EQ(cluster.at(old).roles.back(), Role::follower);
    EXPECT_GT(cluster.at(young).driver->term(), Term{2});
}

TEST(Driver, a_follower_that_fails_and_returns_does_not_disturb_the_leader) {
    using Step = std::function<void(DriverCluster&, MemberId)>;
    const std::vector<std::pair<Step, Step>> faults{
        {[](auto& all, auto id) { all.crash(id); }, [](auto& all, auto id) { all.start(id); }},
        {[](auto& all, auto id) { all.cut(id); }, [](auto& all, auto) { all.heal(); }},
        {[](auto& all, auto id) { all.deafen(id); }, [](auto& all, auto) { all.heal(); }},
        {[](auto& all, auto id) { all.stall_disk(id, true); },
         [](auto& all, auto id) { all.stall_disk(id, false); }}};
    for (const auto& [fail, mend] : faults) {
        DriverCluster cluster(3);
        const auto leader = cluster.elect();
        const auto term = cluster.at(leader).driver->term();
        const auto victim = leader == one ? MemberId{2} : one;
        const auto pass_five_seconds = [&] {
            for (int i = 0; i < 5000; ++i) cluster.tick();
        };

        fail(cluster, victim);
        cluster.propose(leader, "a");
        pass_five_seconds();
        EXPECT_THAT(cluster.at(leader).applied, ElementsAre("a"));
        mend(cluster, victim);
        pass_five_seconds();

        EXPECT_THAT(cluster.at(victim).applied, ElementsAre("a"));
        EXPECT_EQ(cluster.leader(), leader);
        EXPECT_EQ(cluster.at(leader).driver->term(), term);
    }
}

TEST(Driver, members_adapt_to_round_trips_longer_than_their_timeout) {
    DriverCluster cluster(3);
    cluster.delay(400ms);
    cluster.elect();
    for (int i = 0; i < 10'000; ++i) cluster.tick();
    const auto leader = cluster.elect();
    const auto term = cluster.at(leader).driver->term();

    for (int i = 0; i < 20'000; ++i) cluster.tick();

    EXPECT_EQ(cluster.leader(), leader);
    EXPECT_EQ(cluster.at(leader).driver->term(), term);
    cluster.propose(leader, "a");
    EXPECT_TRUE(cluster.run_until([&] { return !cluster.at(MemberId{1}).applied.empty(); }));
}

TEST(Driver, a_returning_peer_resets_the_election_timeout) {
    DriverCluster cluster(3);
    const auto old = cluster.elect();
    cluster.propose(old, "a");
    cluster.settle();
    cluster.crash(old);
    const MemberId alone{number(old) % 3 + 1};
    const MemberId other{number(alone) % 3 + 1};
    cluster.crash(other);
    for (int i = 0; i < 20'000; ++i) cluster.tick();

    cluster.start(other);
    cluster.at(alone).driver->peer_returned();

    const auto began = cluster.now();
    cluster.elect();
    EXPECT_LE(cluster.now() - began, 1300ms);
}

// Returns a member that is not the leader.
MemberId other_than(MemberId leader) { return MemberId{leader == MemberId{1} ? 2U : 1U}; }

TEST(Driver, a_leadership_transfer_needs_no_election_timeout) {
    DriverCluster cluster(3);
    const auto old = cluster.elect();
    const auto young = other_than(old);
    for (int i = 0; i < 20; ++i) cluster.propose(old, std::to_string(i));
    cluster.stall_disk(young, true);
    const auto before = cluster.now();

    cluster.hand_over(old, young);
    cluster.settle();
    EXPECT_EQ(cluster.leader(), old) << "the other has not all of the log on disk";
    cluster.stall_disk(young, false);
    cluster.settle();

    EXPECT_EQ(cluster.at(young).driver->role(), Role::leader);
    EXPECT_EQ(cluster.at(old).driver->role(), Role::follower);
    EXPECT_EQ(cluster.now(), before);
    EXPECT_EQ(cluster.at(young).applied.size(), 20U);
    cluster.propose(young, "next");
    ASSERT_TRUE(cluster.run_until([&] { return cluster.at(old).applied.size() == 21; }));
}

TEST(Driver, a_leadership_transfer_waits_for_the_last_of_several_writes) {
    DriverCluster cluster(3);
    const auto old = cluster.elect();
    const auto young = other_than(old);
    cluster.propose(old, "all have it");
    cluster.settle();
    cluster.delay(1ms);
    cluster.propose(old, "on disk, and the reply is under way");
    cluster.tick();
    cluster.stall_disk(young, true);
    cluster.propose(old, "being written");

    cluster.hand_over(old, young);
    for (int i = 0; i < 5; ++i) cluster.tick();
    EXPECT_EQ(cluster.leader(), old);
    cluster.stall_disk(young, false);
    for (int i = 0; i < 10; ++i) cluster.tick();

    EXPECT_EQ(cluster.leader(), young);
}

TEST(Driver, a_follower_forgets_its_leader_with_its_term) {
    DriverCluster cluster(3);
    const auto leader = cluster.elect();
    cluster.propose(leader, "a");
    cluster.settle();
    auto& follower = *cluster.at(other_than(leader)).driver;
    ASSERT_EQ(follower.leader(), leader);
    const MemberId third{6 - number(leader) - number(other_than(leader))};
    const Term later{number(follower.term()) + 1};

    Effects effects;
    follower.receive(
        cluster.now(), {third, later, RequestVote{third, {}, {}, true, false}}, effects);

    EXPECT_EQ(follower.term(), later);
    EXPECT_EQ(follower.leader(), MemberId{0});
}

TEST(Driver, a_failed_leadership_transfer_keeps_the_leader) {
    DriverCluster cluster(3);
    const auto leader = cluster.elect();
    const auto gone = other_than(leader);
    cluster.cut(gone);

    cluster.hand_over(leader, gone);
    Effects effects;
    EXPECT_FALSE(cluster.at(leader).driver->hand_over(cluster.now(), gone, effects)) << "twice";
    EXPECT_FALSE(cluster.at(leader).driver->propose(
        cluster.now(), EntryType::command, std::make_shared<const std::string>("x"), effects));
    const auto until = cluster.now() + 400ms;
    ASSERT_TRUE(cluster.run_until([&] { return cluster.now() > until; }));

    EXPECT_EQ(cluster.leader(), leader);
    cluster.propose(leader, "next");
    cluster.settle();
    EXPECT_THAT(cluster.at(leader).applied, ElementsAre("next"));
}

TEST(Driver, a_new_leader_is_reported_only_after_applying_its_log) {
    DriverCluster cluster(3);
    const auto old = cluster.elect();
    for (int i = 0; i < 20; ++i) cluster.propose(old, std::to_string(i));
    cluster.settle();
    const auto acknowledged = cluster.at(old).applied.size();
    ASSERT_EQ(acknowledged, 20U);
    cluster.crash(old);

    const auto young = cluster.elect();

    EXPECT_GE(cluster.at(young).applied.size(), acknowledged);
}

TEST(Driver, a_member_that_crashes_and_restarts_catches_up) {
    DriverCluster cluster(3);
    const auto leader = cluster.elect();
    const MemberId other{number(leader) % 3 + 1};
    cluster.propose(leader, "a");
    cluster.settle();
    cluster.crash(other);
    cluster.propose(leader, "b");
    cluster.settle();

    cluster.start(other);

    ASSERT_TRUE(cluster.run_until([&] { return cluster.at(other).applied.size() == 2; }));
}

TEST(Driver, a_member_that_needs_discarded_entries_gets_the_snapshot) {
    DriverCluster cluster(3);
    const auto leader = cluster.elect();
    const MemberId other{number(leader) % 3 + 1};
    cluster.crash(other);
    for (int i = 0; i < 50; ++i) cluster.propose(leader, std::to_string(i));
    cluster.settle();
    cluster.take_snapshot(leader);
    for (int i = 50; i < 60; ++i) cluster.propose(leader, std::to_string(i));
    cluster.settle();

    cluster.start(other);

    ASSERT_TRUE(cluster.run_until([&] { return cluster.at(other).applied.size() == 60; }));
    EXPECT_EQ(cluster.installs(), 1U);
    EXPECT_EQ(cluster.at(other).driver->members(), voters(3));
}

TEST(Driver, a_commit_can_be_announced_before_the_next_heartbeat) {
    DriverCluster cluster(3);
    const auto leader = cluster.elect();
    const MemberId other{number(leader) % 3 + 1};
    for (int i = 0; i < 200; ++i) cluster.tick();
    cluster.propose(leader, "a");
    cluster.settle();
    EXPECT_TRUE(cluster.at(other).applied.empty());

    cluster.announce_commit(leader);
    cluster.settle();

    EXPECT_THAT(cluster.at(other).applied, ElementsAre("a"));
}

TEST(Driver, no_snapshot_is_taken_ahead_of_the_leaders_own_disk) {
    DriverCluster cluster(3);
    const auto leader = cluster.elect();
    cluster.stall_disk(leader, true);
    cluster.propose(leader, "a");
    cluster.settle();
    ASSERT_THAT(cluster.at(leader).applied, ElementsAre("a"));

    EXPECT_FALSE(cluster.at(leader).driver->snapshot_point());
    cluster.stall_disk(leader, false);
    cluster.settle();
    EXPECT_TRUE(cluster.at(leader).driver->snapshot_point());
}

// A follower whose leader replaces entries that are still being written.
TEST(Driver, the_completion_of_a_replaced_write_is_ignored) {
    OneOfThree member(Term{1});
    auto& driver = member.driver;
    const auto append = [](Term term, MemberId from, const std::string& bytes) {
        const AppendEntries body{
            Index{1}, Term{1}, Index{1}, 1, {entry_of(term, EntryType::command, bytes)}};
        return Message{from, term, body};
    };
    Effects first;
    Effects second;
    ASSERT_TRUE(driver.receive(1001ms, append(Term{2}, MemberId{2}, "old"), first));
    ASSERT_TRUE(driver.receive(1002ms, append(Term{3}, MemberId{3}, "new"), second));
    ASSERT_EQ(first.appends.size(), 1U);
    ASSERT_EQ(second.appends.size(), 1U);

    Effects after_first;
    driver.persisted(1003ms, first.appends[0].sequence, after_first);
    Effects after_second;
    driver.persisted(1004ms, second.appends[0].sequence, after_second);

    EXPECT_TRUE(after_first.messages.empty());
    ASSERT_EQ(after_second.messages.size(), 1U);
    const auto& reply = std::get<AppendEntriesResult>(after_second.messages[0].body);
    EXPECT_EQ(reply.last_index, Index{2});
    EXPECT_EQ(second.appends[0].previous_term, Term{1});
}

TEST(Driver, each_configuration_in_a_message_gets_its_own_index) {
    OneOfThree member(Term{1});
    auto& [driver, effects] = member;
    const AppendEntries body{Index{1},
                             Term{1},
                             Index{3},
                             2,
                             {entry_of(Term{1}, EntryType::command, "a"), configuration_of(4)}};

    ASSERT_TRUE(driver.receive(1001ms, {MemberId{2}, Term{1}, body}, effects));

    // The engine accepts the commit only if it has the configuration as entry 3.
    EXPECT_EQ(driver.applied(), Index{3});
    EXPECT_EQ(driver.members(), voters(4));
    ASSERT_EQ(effects.appends.size(), 2U);
    EXPECT_EQ(effects.appends[1].first, Index{3});
}

TEST(Driver, a_candidate_with_a_longer_log_learns_the_term_of_one_with_a_newer_term) {
    OneOfThree member(Term{2}, {entry_of(Term{2}, EntryType::command, "more")});
    auto& driver = member.driver;
    Effects suspicion;
    driver.suspect(1001ms, suspicion);
    const RequestVote ask{MemberId{2}, Index{1}, Term{1}, false, true};
    Effects effects;

    ASSERT_TRUE(driver.receive(1002ms, {MemberId{2}, Term{6}, ask}, effects));

    ASSERT_TRUE(effects.vote.has_value());
    EXPECT_EQ(effects.vote->term, Term{5});
    EXPECT_EQ(effects.vote->voted_for, MemberId{0});
    Effects again;
    driver.suspect(1003ms, again);
    ASSERT_FALSE(again.messages.empty());
    EXPECT_EQ(again.messages[0].term, Term{6});
}

TEST(Driver, a_message_that_violates_the_protocol_is_refused) {
    DriverCluster cluster(3);
    Effects effects;
    const Message from_nobody{MemberId{0}, Term{1}, RequestVoteResult{}};
    const Message from_itself{one, Term{1}, RequestVoteResult{}};

    EXPECT_FALSE(cluster.at(one).driver->receive(cluster.now(), from_nobody, effects));
    EXPECT_FALSE(cluster.at(one).driver->receive(cluster.now(), from_itself, effects));
}

// Breaks links and restarts members at random. No member may apply an entry that differs from
// another's.
TEST(Driver, random_histories_keep_all_replicas_equal) {
    const std::vector<MemberId> ids{MemberId{1}, MemberId{2}, MemberId{3}};
    for (unsigned seed = 1; seed <= 20; ++seed) {
        SCOPED_TRACE("seed " + std::to_string(seed));
        std::uint32_t state = seed;
        const auto random = [&](std::uint32_t below) {
            state = state * 1664525U + 1013904223U;
            return (state >> 8U) % below;
        };
        DriverCluster cluster(3);
        for (int round = 0; round < 60; ++round) {
            const MemberId victim{random(3) + 1};
            switch (random(4)) {
                case 0: cluster.cut(victim); break;
                case 1: cluster.heal(); break;
                case 2:
                    cluster.crash(victim);
                    cluster.start(victim);
                    break;
                default: cluster.stall_disk(victim, random(2) == 0); break;
            }
            for (std::uint32_t i = random(200); i > 0; --i) cluster.tick();
            const auto leader = cluster.leader();
            if (leader == MemberId{0}) continue;
            for (std::uint32_t i = random(5); i > 0; --i) {
                cluster.propose(leader, std::to_string(round) + "." + std::to_string(i));
            }
        }
        cluster.heal();
        for (const auto id : ids) cluster.stall_disk(id, false);
        for (int i = 0; i < 2000; ++i) cluster.tick();
        cluster.propose(cluster.elect(), "last");
        const auto all_have_it = [&] {
            return std::all_of(ids.begin(), ids.end(), [&](MemberId id) {
                const auto& applied = cluster.at(id).applied;
                return !applied.empty() && applied.back() == "last";
            });
        };
        EXPECT_TRUE(cluster.run_until(all_have_it));
    }
}

// If the term were saved, no higher term would be left for an election.
TEST(Driver, a_term_near_the_maximum_is_refused) {
    OneOfThree member(Term{5});
    const RequestVote ask{MemberId{2}, Index{9}, Term{5}, true, false};

    for (const auto term : {~std::uint64_t{0}, std::uint64_t{1} << 40U}) {
        EXPECT_FALSE(member.driver.receive(1001ms, {MemberId{2}, Term{term}, ask}, member.effects));
    }

    EXPECT_EQ(member.driver.term(), Term{5});
    EXPECT_TRUE(member.driver.receive(1001ms, {MemberId{2}, Term{1000}, ask}, member.effects));
    EXPECT_EQ(member.driver.term(), Term{1000});
}

// The engine, with disabled assertions, would overwrite its own memory.
TEST(Driver, a_leader_refuses_a_second_leader_in_its_term) {
    DriverCluster cluster(3);
    const auto leader = cluster.elect();
    const MemberId liar{leader == one ? 2U : 1U};
    auto& driver = *cluster.at(leader).driver;
    const SnapshotMetadata snapshot{Index{9}, Term{1}, Index{1}, encode_configuration(voters(3))};
    Effects effects;

    EXPECT_FALSE(driver.receive(
        1000ms, {liar, driver.term(), AppendEntries{Index{1}, Term{1}, {}, 0, {}}}, effects));
    EXPECT_FALSE(driver.receive(1000ms, {liar, driver.term(), InstallSnapshot{snapshot}}, effects));

    EXPECT_EQ(driver.role(), Role::leader);
    cluster.propose(leader, "a");
    cluster.settle();
    EXPECT_THAT(cluster.at(leader).applied, ElementsAre("a"));
}

// The engine would fail and end the process.
TEST(Driver, a_message_that_contradicts_applied_entries_is_refused) {
    DriverCluster cluster(3);
    const auto leader = cluster.elect();
    cluster.propose(leader, "a");
    const MemberId other{leader == one ? 2U : 1U};
    ASSERT_TRUE(cluster.run_until([&] { return cluster.at(other).applied.size() == 1; }));
    auto& driver = *cluster.at(other).driver;
    const auto last = driver.applied();
    const Term term{number(driver.term()) + 1};
    Effects effects;

    EXPECT_FALSE(
        driver.receive(1000ms, {leader, term, AppendEntries{last, term, last, 0, {}}}, effects));

    EXPECT_EQ(driver.applied(), last);
}

}  // namespace
}  // namespace coord
