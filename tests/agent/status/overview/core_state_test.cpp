#include "agent/status/overview/core_state.hpp"

#include <gtest/gtest.h>

namespace agent::overview {
namespace {

using Role = coord::ListedServer::Role;

coord::MembershipAnswer three_servers() {
    coord::MembershipAnswer answer;
    answer.servers = {{.member = 1, .address = "a:1", .role = Role::voter, .leads = true},
                      {.member = 2, .address = "b:1", .role = Role::voter, .connected = true},
                      {.member = 3, .address = "c:1", .role = Role::standby},
                      {.member = 4, .address = "d:1", .role = Role::waiting, .connected = true}};
    return answer;
}

const ServerNodes two_nodes{{"0000000000000001", "host1"}, {"0000000000000002", "host2"}};

TEST(CoreState, names_each_member_and_tells_whether_it_is_there) {
    const auto state = describe_core(three_servers(), two_nodes, {}, 7);

    ASSERT_EQ(state.servers.size(), 3U) << "the waiting one is not a member";
    EXPECT_EQ(state.servers[0].node, "host1");
    EXPECT_TRUE(state.servers[0].is_connected) << "the leader is connected to itself";
    EXPECT_TRUE(state.servers[1].is_connected);
    EXPECT_FALSE(state.servers[2].is_connected);
    EXPECT_EQ(state.servers[2].role, bulletins::ServerRole::standby);
}

TEST(CoreState, remembers_since_when_and_the_name_of_a_host_that_is_gone) {
    const auto before = describe_core(three_servers(), two_nodes, {}, 7);
    auto answer = three_servers();
    answer.servers[1].connected = false;

    const auto after = describe_core(answer, {}, before, 9);

    EXPECT_EQ(after.servers[0].since_ms, 7);
    EXPECT_EQ(after.servers[1].since_ms, 9);
    EXPECT_EQ(after.servers[1].node, "host2");
}

TEST(CoreState, a_few_missing_entries_are_not_late) {
    auto answer = three_servers();
    answer.servers[1].behind = 5;
    answer.servers[2].behind = 5000;

    const auto state = describe_core(answer, two_nodes, {}, 7);

    EXPECT_FALSE(state.servers[1].is_late);
    EXPECT_TRUE(state.servers[2].is_late);
}

TEST(StuckServers, are_those_that_stay_at_one_entry_while_there_are_newer_ones) {
    StuckServers stuck;
    auto answer = three_servers();
    std::chrono::steady_clock::time_point now;
    const auto is_stuck_later = [&](std::uint64_t last, std::uint64_t has) {
        answer.index = last;
        answer.servers[1].behind = last - has;
        auto state = describe_core(answer, two_nodes, {}, 7);
        stuck.mark(answer, now += StuckServers::patience, state);
        return state.servers[1].is_stuck;
    };

    EXPECT_FALSE(is_stuck_later(10, 10));
    EXPECT_FALSE(is_stuck_later(10, 10)) << "there is nothing to take";
    EXPECT_FALSE(is_stuck_later(20, 15));
    EXPECT_FALSE(is_stuck_later(30, 25)) << "it follows";
    EXPECT_TRUE(is_stuck_later(40, 25));
    EXPECT_TRUE(is_stuck_later(9000, 25));
    EXPECT_FALSE(is_stuck_later(9000, 26));
    EXPECT_TRUE(is_stuck_later(9000, 26)) << "a new master sees it only now";
    EXPECT_FALSE(is_stuck_later(90'000, 27));
    EXPECT_FALSE(is_stuck_later(90'000, 27)) << "it may be receiving a snapshot";
}

}  // namespace
}  // namespace agent::overview
