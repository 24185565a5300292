#include "coord/raft/replica.hpp"
#include "tests/support/list_cluster.hpp"
#include "tests/support/simulated_cluster.hpp"

#include <gtest/gtest.h>

namespace coord {
namespace {

using enum MemberChange::Kind;
namespace errc = boost::system::errc;

std::size_t count_voters(const std::vector<MemberStatus>& members) {
    std::size_t voters = 0;
    for (const auto& status : members) voters += status.member.role == MemberRole::voter ? 1 : 0;
    return voters;
}

struct ReplicaMembersTest : testing::Test {
    // Adds a voter.
    std::size_t grow(ListCluster& cluster) {
        const auto i = cluster.add_empty();
        auto& seat = cluster.at(i);
        EXPECT_TRUE(cluster.change({add, seat.id, seat.address}));
        EXPECT_TRUE(cluster.change({promote, seat.id}));
        return i;
    }
};

TEST_F(ReplicaMembersTest, a_cluster_grows_from_one_to_five_and_shrinks_to_three) {
    ListCluster cluster(1);
    std::vector<std::string> items;
    const auto write = [&](const std::string& item) {
        cluster.propose(item);
        items.push_back(item);
        ASSERT_TRUE(cluster.all_have(items)) << item;
    };

    write("alone");
    for (int i = 0; i < 4; ++i) {
        grow(cluster);
        write("grown by " + std::to_string(i));
    }
    EXPECT_EQ(count_voters(cluster.at(cluster.elect()).node->members()), 5U);
    cluster.kill(4);
    EXPECT_TRUE(cluster.change({remove, cluster.at(4).id})) << "a dead member";
    const auto killed = cluster.elect();
    cluster.kill(killed);
    write("four of which one is dead");
    EXPECT_TRUE(cluster.change({remove, cluster.at(killed).id}));
    write("the end");
    EXPECT_EQ(count_voters(cluster.at(cluster.elect()).node->members()), 3U);
}

TEST_F(ReplicaMembersTest, a_stand_by_follows_and_does_not_vote) {
    ListCluster cluster(1);
    for (const auto& item : numbered(300)) cluster.propose(item);
    const auto added = cluster.add_empty();
    ASSERT_TRUE(cluster.change({add, cluster.at(added).id, "elsewhere"}));
    EXPECT_TRUE(cluster.has(added, numbered(300)));

    cluster.kill(0);
    EXPECT_TRUE(cluster.until([&] { return cluster.at(added).standing.leader == MemberId{0}; }));
    EXPECT_EQ(cluster.at(added).standing.role, Role::follower);
    cluster.start(0);

    EXPECT_TRUE(cluster.until([&] { return cluster.at(added).standing.is_current; }));
}

TEST_F(ReplicaMembersTest, a_voter_that_is_demoted_is_not_needed_for_a_majority) {
    ListCluster cluster(2);
    cluster.elect();
    const auto other = cluster.follower();
    ASSERT_TRUE(cluster.change({demote, cluster.at(other).id}));

    cluster.kill(other);
    cluster.propose("alone");

    EXPECT_TRUE(cluster.all_have({"alone"}));
}

TEST_F(ReplicaMembersTest, a_member_that_restarts_knows_which_stand_by_was_demoted) {
    ListCluster cluster(3);
    const auto added = cluster.add_empty();
    ASSERT_TRUE(cluster.change({add, cluster.at(added).id, cluster.at(added).address}));
    ASSERT_TRUE(cluster.change({demote, cluster.at(2).id}));

    cluster.kill(1);
    cluster.start(1);
    cluster.propose("after");
    ASSERT_TRUE(cluster.all_have({"after"}));

    EXPECT_EQ(count_voters(cluster.at(1).node->members()), 2U);
    EXPECT_TRUE(cluster.at(1).node->had_vote(cluster.at(2).id));
    EXPECT_FALSE(cluster.at(1).node->had_vote(cluster.at(added).id));
}

TEST_F(ReplicaMembersTest, a_voter_that_is_removed_and_added_again_was_not_demoted) {
    ListCluster cluster(3);
    const auto leader = cluster.elect();
    const auto& back = cluster.at((leader + 1) % 3);

    ASSERT_TRUE(cluster.change({remove, back.id}));
    ASSERT_TRUE(cluster.change({add, back.id, back.address}));

    EXPECT_FALSE(cluster.at(leader).node->had_vote(back.id));
}

TEST_F(ReplicaMembersTest, a_leader_can_be_removed_and_replaced) {
    ListCluster cluster(3);
    const auto old = cluster.elect();
    cluster.propose("a");

    ASSERT_TRUE(cluster.change({remove, cluster.at(old).id}));
    ASSERT_TRUE(cluster.until([&] {
        const auto leader = cluster.leader();
        return leader && *leader != old;
    }));
    const auto young = cluster.leader().value();
    EXPECT_TRUE(cluster.at(young).node->propose("b"));

    EXPECT_TRUE(cluster.has(young, {"a", "b"}));
    EXPECT_EQ(cluster.at(young).node->members().size(), 2U);
}

TEST_F(ReplicaMembersTest, a_members_address_can_change) {
    ListCluster cluster(3);
    ASSERT_TRUE(cluster.change({relocate, cluster.at(1).id, "moved"}));

    for (const auto& status : cluster.at(cluster.elect()).node->members()) {
        EXPECT_EQ(status.member.address == "moved", status.member.id == cluster.at(1).id);
    }
}

TEST_F(ReplicaMembersTest, a_removed_member_can_be_added_again_with_its_data) {
    ListCluster cluster(3);
    const auto leader = cluster.elect();
    const auto gone = cluster.follower();
    cluster.propose("before");
    ASSERT_TRUE(cluster.has(gone, {"before"}));
    ASSERT_TRUE(cluster.change({remove, cluster.at(gone).id}));
    cluster.propose("meanwhile");

    ASSERT_TRUE(cluster.change({add, cluster.at(gone).id, cluster.at(gone).address}));
    ASSERT_TRUE(cluster.change({promote, cluster.at(gone).id}));
    cluster.propose("after");

    EXPECT_TRUE(cluster.all_have({"before", "meanwhile", "after"}));
    EXPECT_EQ(count_voters(cluster.at(leader).node->members()), 3U);
}

TEST_F(ReplicaMembersTest, a_leader_hands_over_to_the_voter_with_the_longest_log) {
    ListCluster cluster(3);
    const auto old = cluster.elect();
    const auto dead = cluster.follower();
    cluster.propose("before");
    ASSERT_TRUE(cluster.all_have({"before"}));
    cluster.kill(dead);
    const auto term = cluster.at(old).standing.term;

    ASSERT_TRUE(cluster.at(old).node->hand_over());
    EXPECT_FALSE(cluster.at(old).node->hand_over());
    const auto young = 3 - old - dead;
    ASSERT_TRUE(cluster.until([&] {
        return cluster.at(young).standing.role == Role::leader &&
               cluster.at(old).standing.leader == cluster.at(young).id;
    }));

    EXPECT_EQ(number(cluster.at(young).standing.term), number(term) + 1);
    EXPECT_EQ(cluster.metric(young, "roster_raft_suspicions_total"), 0);
    EXPECT_TRUE(cluster.at(young).node->propose("after"));
    EXPECT_TRUE(cluster.all_have({"before", "after"}));
}

TEST_F(ReplicaMembersTest, only_a_leader_with_peers_can_hand_over) {
    ListCluster cluster(2);
    const auto leader = cluster.elect();
    EXPECT_FALSE(cluster.at(cluster.follower()).node->hand_over());

    cluster.kill(cluster.follower());

    EXPECT_FALSE(cluster.at(leader).node->hand_over());
}

// Three simulated voters without entries.
class FullLeader : public testing::Test {
protected:
    struct Idle : SimulatedApplication {
        Application callbacks() override {
            Application calls;
            calls.standing_changed = [](const Standing&) {};
            return calls;
        }
        void started(Replica&) override {}
    };

    void SetUp() override {
        cluster.found(3);
        wait();
        first = cluster.leader();
        ASSERT_NE(first, nullptr);
        term = number(first->replica->standing().term);
        for (const auto& seat : cluster.seats())
            if (seat.get() != first) others.push_back(seat.get());
    }
    void wait(std::chrono::milliseconds time = std::chrono::seconds(30)) {
        const auto end = world.clock.now() + time;
        while (world.clock.now() < end && world.clock.run_next()) {
        }
    }
    std::uint64_t elections() { return number(cluster.leader()->replica->standing().term) - term; }

    SimulatedWorld world{1};
    RaftRecord record;
    SimulatedCluster cluster{world, record, {}, [](auto&) { return std::make_unique<Idle>(); }};
    SimulatedCluster::Seat* first = nullptr;
    std::vector<SimulatedCluster::Seat*> others;
    std::uint64_t term = 0;
};

TEST_F(FullLeader, hands_over_once) {
    cluster.set_disk_space(*first, DiskSpace::none);
    wait();

    ASSERT_NE(cluster.leader(), first);
    EXPECT_EQ(cluster.leader()->replica->disk_space(), DiskSpace::plenty);
    EXPECT_EQ(elections(), 1U);
}

TEST_F(FullLeader, stays_until_a_majority_has_more_space) {
    cluster.set_disk_space(*first, DiskSpace::none);
    wait(std::chrono::milliseconds(200));
    cluster.set_disk_space(*others[0], DiskSpace::none);
    wait();
    EXPECT_EQ(elections(), 0U);

    cluster.set_disk_space(*others[0], DiskSpace::low);
    wait();
    EXPECT_NE(cluster.leader(), first);
    EXPECT_EQ(elections(), 1U);
}

TEST_F(FullLeader, stays_if_its_successor_would_have_no_majority) {
    cluster.kill(*others[0]);
    wait();
    cluster.set_disk_space(*first, DiskSpace::none);
    wait();

    EXPECT_EQ(cluster.leader(), first);
    EXPECT_EQ(elections(), 0U);
}

TEST_F(ReplicaMembersTest, invalid_changes_are_refused_with_their_own_error) {
    ListCluster cluster(1);
    const auto self = cluster.at(0).id;
    cluster.elect();

    EXPECT_EQ(cluster.change({add, self, "x"}).error(), make_error_code(errc::file_exists));
    EXPECT_EQ(cluster.change({add, MemberId{7}, "member0"}).error(),
              make_error_code(errc::file_exists));
    EXPECT_EQ(cluster.change({add, MemberId{7}, ""}).error(),
              make_error_code(errc::invalid_argument));
    EXPECT_EQ(cluster.change({promote, MemberId{7}}).error(),
              make_error_code(errc::no_such_device_or_address));
    EXPECT_EQ(cluster.change({demote, self}).error(),
              make_error_code(errc::operation_not_permitted));
    EXPECT_EQ(cluster.change({remove, self}).error(),
              make_error_code(errc::operation_not_permitted));
}

TEST_F(ReplicaMembersTest, only_the_leader_changes_members_and_one_change_at_a_time) {
    ListCluster cluster(3);
    cluster.elect();
    std::optional<Result<void>> follower;
    std::optional<Result<void>> second;
    cluster.at(cluster.follower()).node->change_members({remove, cluster.at(0).id}, [&](auto r) {
        follower = r;
    });
    EXPECT_EQ(follower->error(), make_error_code(errc::not_connected));

    auto& leader = *cluster.at(cluster.elect()).node;
    leader.change_members({add, MemberId{7}, "x"}, [](auto) {});
    leader.change_members({add, MemberId{8}, "y"}, [&](auto r) { second = r; });
    EXPECT_EQ(second->error(), make_error_code(errc::device_or_resource_busy));
}

TEST_F(ReplicaMembersTest, a_member_that_does_not_catch_up_is_not_promoted) {
    ListCluster cluster(1);
    cluster.elect();
    ASSERT_TRUE(cluster.change({add, MemberId{7}, "nowhere"}));

    cluster.at(0).node->change_members({promote, MemberId{7}}, [](auto) {});
    cluster.propose("a");

    EXPECT_TRUE(cluster.all_have({"a"}));
}

// Every Hello contains all members, and its size is limited. Above that, no links could be
// established.
TEST_F(ReplicaMembersTest, the_number_of_members_and_the_length_of_addresses_are_limited) {
    ListCluster cluster(1);
    using std::string_literals::operator""s;
    for (const auto& address :
         {""s, "two words"s, "nul\0"s, "\xC3\xA9:1"s, std::string(256, 'x')}) {
        EXPECT_EQ(cluster.change({add, MemberId{7}, address}).error(), errc::invalid_argument);
        EXPECT_EQ(cluster.change({relocate, cluster.at(0).id, address}).error(),
                  errc::invalid_argument);
    }

    for (std::uint64_t id = 2; id <= 25; ++id) {
        EXPECT_TRUE(cluster.change({add, MemberId{id}, "standby" + std::to_string(id)}));
    }
    EXPECT_EQ(cluster.change({add, MemberId{26}, "one too many"}).error(), errc::invalid_argument);
    EXPECT_EQ(cluster.change({add, MemberId{26}, "standby26"}).error(),
              errc::argument_list_too_long);
}

}  // namespace
}  // namespace coord
