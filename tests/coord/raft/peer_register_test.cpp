#include "coord/raft/peer_register.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <vector>

namespace coord {
namespace {

using testing::ElementsAre;
using testing::IsEmpty;
using testing::UnorderedElementsAre;

const std::vector<Member> members{{MemberId{1}, "a:1", MemberRole::voter},
                                  {MemberId{2}, "b:1", MemberRole::voter},
                                  {MemberId{3}, "c:1", MemberRole::voter}};

PeerRegister member_one(std::vector<std::string> servers = {}) {
    PeerRegister one(MemberId{1}, 5, "a:1", std::move(servers));
    one.set_cluster({ClusterId{7}, members});
    return one;
}

Hello hello_from(std::uint64_t id, std::string address, ClusterId cluster = ClusterId{7}) {
    Hello hello;
    hello.id = MemberId{id};
    hello.cluster = cluster;
    hello.address = std::move(address);
    return hello;
}

TEST(PeerRegister, describes_this_server_in_its_hello) {
    const auto hello = member_one({"b:1", "a:1"}).hello(PeerPurpose::link, {});

    EXPECT_EQ(hello.purpose, PeerPurpose::link);
    EXPECT_EQ(hello.id, MemberId{1});
    EXPECT_EQ(hello.incarnation, 5U);
    EXPECT_EQ(hello.cluster, ClusterId{7});
    EXPECT_EQ(hello.address, "a:1");
    EXPECT_EQ(hello.members, members);
    EXPECT_EQ(hello.founders, members);
    EXPECT_EQ(hello.servers, (std::vector<std::string>{"a:1", "b:1"}));
}

TEST(PeerRegister, without_a_cluster_its_hello_lists_the_seen_servers) {
    const PeerRegister one(MemberId{1}, 5, "a:1", {});

    const auto hello = one.hello(PeerPurpose::ask, members);

    EXPECT_EQ(hello.cluster, ClusterId{0});
    EXPECT_EQ(hello.founders, members);
    EXPECT_THAT(hello.members, IsEmpty());
}

TEST(PeerRegister, dials_members_and_configured_servers_but_not_itself) {
    EXPECT_THAT(member_one({"a:1", "d:1"}).addresses(), UnorderedElementsAre("b:1", "c:1", "d:1"));
}

TEST(PeerRegister, an_invalid_address_is_not_dialled) {
    auto one = member_one();
    one.set_members({members[0], {MemberId{2}, "local", MemberRole::voter}});

    EXPECT_THAT(one.addresses(), IsEmpty());
}

TEST(PeerRegister, a_members_own_address_counts_until_a_configuration_changes_it) {
    auto one = member_one();
    one.learn(hello_from(2, "new:1"));
    EXPECT_EQ(one.address_of(MemberId{2}), "new:1");
    EXPECT_EQ(one.member_at("new:1"), MemberId{2});
    EXPECT_EQ(one.member_at("b:1"), MemberId{0});

    one.set_members(members);
    EXPECT_EQ(one.address_of(MemberId{2}), "new:1");

    auto moved = members;
    moved[1].address = "newest:1";
    one.set_members(moved);
    EXPECT_EQ(one.address_of(MemberId{2}), "newest:1");
}

TEST(PeerRegister, another_cluster_cannot_change_a_members_address) {
    auto one = member_one();
    one.learn(hello_from(2, "trap:1", ClusterId{8}));
    one.learn(hello_from(2, "trap:1", ClusterId{0}));
    one.learn(hello_from(2, "no address"));

    EXPECT_EQ(one.address_of(MemberId{2}), "b:1");
}

TEST(PeerRegister, remembers_which_server_answered_at_an_address) {
    auto one = member_one({"d:1"});
    one.answered(hello_from(9, "x:1", ClusterId{8}), "d:1");
    one.answered(hello_from(9, "x:1", ClusterId{8}), "elsewhere:1");

    EXPECT_EQ(one.answered_at("d:1"), MemberId{9});
    EXPECT_EQ(one.answered_at("elsewhere:1"), MemberId{0});
}

TEST(PeerRegister, a_member_proves_its_identity_by_its_configured_address) {
    const auto one = member_one({"a:1", "c:1"});

    EXPECT_THAT(one.provable_addresses(hello_from(2, "b:1")), ElementsAre("b:1"));
    EXPECT_THAT(one.provable_addresses(hello_from(2, "trap:1")), ElementsAre("b:1"));
    EXPECT_THAT(one.provable_addresses(hello_from(2, "c:1")), ElementsAre("b:1"))
        << "another member has that address";
    EXPECT_THAT(one.provable_addresses(hello_from(9, "d:1")), IsEmpty());
}

TEST(PeerRegister, a_moved_member_can_use_an_address_that_an_operator_has_listed) {
    const auto one = member_one({"a:1", "new:1"});

    EXPECT_THAT(one.provable_addresses(hello_from(2, "new:1")), ElementsAre("b:1", "new:1"));
    EXPECT_THAT(one.provable_addresses(hello_from(9, "new:1")), IsEmpty()) << "unknown member";
}

TEST(PeerRegister, unknown_members_are_learned_from_members_and_listed_servers) {
    auto one = member_one({"a:1", "d:1"});
    auto told = hello_from(2, "b:1");
    told.members = {{MemberId{4}, "e:1", MemberRole::voter}};

    one.answered(told, "b:1");
    EXPECT_THAT(one.provable_addresses(hello_from(4, "e:1")), IsEmpty())
        << "it has not proven its identity";
    one.learn(told);
    EXPECT_THAT(one.provable_addresses(hello_from(4, "e:1")), ElementsAre("e:1"));
    one.set_members(members);
    EXPECT_THAT(one.provable_addresses(hello_from(4, "e:1")), IsEmpty()) << "this is newer";
    one.answered(told, "d:1");
    EXPECT_THAT(one.provable_addresses(hello_from(4, "e:1")), ElementsAre("e:1"));
}

TEST(PeerRegister, checks_id_cluster_and_membership) {
    auto one = member_one();
    EXPECT_EQ(one.check(hello_from(2, "b:1")), std::nullopt);
    EXPECT_EQ(one.check(hello_from(4, "d:1")), std::nullopt);  // it may have just been added
    EXPECT_EQ(one.check(hello_from(9, "d:1", ClusterId{0})), std::nullopt);
    EXPECT_EQ(one.check(hello_from(1, "a:1")), PeerRefusal::same_id);
    EXPECT_EQ(one.check(hello_from(2, "b:1", ClusterId{8})), PeerRefusal::other_cluster);

    one.set_members({members[0], members[1]});
    EXPECT_EQ(one.check(hello_from(3, "c:1")), PeerRefusal::removed);
    EXPECT_FALSE(one.is_peer(hello_from(3, "c:1")));
    EXPECT_TRUE(one.is_removed(MemberId{3}));

    one.set_members(members);
    EXPECT_EQ(one.check(hello_from(3, "c:1")), std::nullopt);
    EXPECT_TRUE(one.is_peer(hello_from(3, "c:1")));
}

}  // namespace
}  // namespace coord
