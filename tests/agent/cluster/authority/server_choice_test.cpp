#include "agent/cluster/authority/server_choice.hpp"

#include <gtest/gtest.h>

#include <algorithm>
#include <map>

namespace agent::authority {
namespace {

using std::chrono::seconds;
using Counts = std::map<std::string, double>;

// Voters are 10.0.0.N, stand-bys 10.0.1.N.
Fleet fleet_with(int voters, int standbys, std::size_t agents) {
    Fleet fleet{{}, agents};
    for (int i = 1; i <= voters; ++i) fleet.servers.push_back({"10.0.0." + std::to_string(i)});
    for (int i = 1; i <= standbys; ++i)
        fleet.servers.push_back({"10.0.1." + std::to_string(i), true});
    return fleet;
}

std::string agent_name(std::size_t number) { return "web-" + std::to_string(number); }

std::vector<std::string> first_choices(const Fleet& fleet) {
    std::vector<std::string> choices;
    for (std::size_t i = 0; i < fleet.agents; ++i)
        choices.push_back(rank_servers(agent_name(i), fleet).front());
    return choices;
}

Counts tally(const std::vector<std::string>& choices) {
    Counts counts;
    for (const auto& choice : choices) ++counts[choice];
    return counts;
}

// Returns the moves of all agents from these servers, as counts for each second and target.
std::map<std::string, std::map<std::int64_t, int>> arrivals(const Fleet& fleet,
                                                            const std::vector<std::string>& from) {
    std::map<std::string, std::map<std::int64_t, int>> counts;
    for (std::size_t i = 0; i < from.size(); ++i) {
        const auto move = MovePlan(agent_name(i)).next(fleet, from[i], {});
        if (move) ++counts[move->to][move->at.time_since_epoch() / seconds(1)];
    }
    return counts;
}

TEST(ServerChoice, twenty_stand_bys_share_a_hundred_thousand_agents_evenly) {
    const auto counts = tally(first_choices(fleet_with(5, 20, 100'000)));

    EXPECT_EQ(counts.size(), 20U);
    for (const auto& [server, agents] : counts) {
        EXPECT_TRUE(server.starts_with("10.0.1.")) << server;
        EXPECT_NEAR(agents, 5000, 250) << server;
    }
}

TEST(ServerChoice, with_one_or_two_stand_bys_all_servers_share_the_agents_and_none_moves) {
    for (const int standbys : {0, 1, 2}) {
        const auto fleet = fleet_with(3, standbys, 10'000);
        const auto counts = tally(first_choices(fleet));

        EXPECT_EQ(counts.size(), fleet.servers.size());
        for (const auto& [server, agents] : counts)
            EXPECT_NEAR(agents, 10'000.0 / (3 + standbys), 200) << server;
        EXPECT_TRUE(arrivals(fleet, std::vector<std::string>(100, "10.0.0.1")).empty());
    }
}

TEST(ServerChoice, only_the_agents_of_a_lost_stand_by_choose_again_and_spread_over_the_others) {
    auto fleet = fleet_with(5, 10, 10'000);
    const auto before = first_choices(fleet);
    fleet.servers.back().is_well = false;

    const auto after = first_choices(fleet);

    Counts taken;
    for (std::size_t i = 0; i < before.size(); ++i) {
        ASSERT_EQ(before[i] != after[i], before[i] == "10.0.1.10");
        if (before[i] != after[i]) ++taken[after[i]];
    }
    EXPECT_EQ(taken.size(), 9U);
    for (const auto& [server, agents] : taken) EXPECT_NEAR(agents, 111, 45) << server;
    EXPECT_TRUE(arrivals(fleet, before).empty()) << "the bulletin alone moves no agent";
    EXPECT_TRUE(arrivals(fleet, after).empty());
}

TEST(ServerChoice, voters_come_after_the_stand_bys_that_are_well_and_before_the_others) {
    auto fleet = fleet_with(1, 3, 1);
    fleet.servers[1].is_well = fleet.servers[2].is_well = false;

    const auto ranked = rank_servers("web", fleet);

    ASSERT_EQ(ranked.size(), 4U);
    EXPECT_EQ(ranked[0], "10.0.1.3");
    EXPECT_EQ(ranked[1], "10.0.0.1");
}

TEST(ServerChoice, a_new_stand_by_gets_its_share_at_a_hundred_a_second_and_nobody_else_moves) {
    const auto before = first_choices(fleet_with(5, 19, 100'000));

    const auto moves = arrivals(fleet_with(5, 20, 100'000), before);

    ASSERT_EQ(moves.size(), 1U);
    const auto& by_second = moves.at("10.0.1.20");
    int moved = 0;
    for (const auto& [second, agents] : by_second) {
        moved += agents;
        EXPECT_LT(agents, 150) << second;
    }
    EXPECT_NEAR(moved, 5000, 250);
    EXPECT_EQ(by_second.begin()->first, 3);
    EXPECT_EQ(by_second.rbegin()->first, 52);
}

TEST(ServerChoice, the_third_stand_by_empties_the_voters_at_the_same_pace) {
    const auto moves =
        arrivals(fleet_with(5, 3, 10'000), std::vector<std::string>(10'000, "10.0.0.1"));

    int moved = 0;
    for (const auto& [server, by_second] : moves) {
        for (const auto& [second, agents] : by_second) {
            moved += agents;
            EXPECT_LT(agents, 150) << server << " at " << second;
        }
    }
    EXPECT_EQ(moved, 10'000);
}

TEST(ServerChoice, reconnects_are_spread_by_what_each_other_server_gets) {
    EXPECT_EQ(reconnect_spread(fleet_with(5, 20, 100'000)), std::chrono::milliseconds(2 * 263));
    EXPECT_EQ(reconnect_spread(fleet_with(3, 0, 3000)), seconds(1));
    EXPECT_EQ(reconnect_spread(fleet_with(3, 0, 5)), seconds(0));
    EXPECT_EQ(reconnect_spread({}), seconds(0));
}

TEST(MovePlan, keeps_its_time_until_the_connection_or_the_stand_by_is_lost) {
    auto fleet = fleet_with(1, 3, 0);
    MovePlan plan("web");
    const auto at = [&](int second) {
        const auto move = plan.next(fleet, "10.0.0.1", MovePlan::Time(seconds(second)));
        return move ? move->at.time_since_epoch() / seconds(1) : -1;
    };

    EXPECT_EQ(at(0), 3);
    EXPECT_EQ(at(2), 3);
    plan.disconnected();
    EXPECT_EQ(at(100), 103);
    for (auto& server : fleet.servers) server.is_well = false;
    EXPECT_EQ(at(101), -1);
    for (auto& server : fleet.servers) server.is_well = true;
    EXPECT_EQ(at(102), 105);
}

TEST(MovePlan, tries_the_other_stand_bys_after_a_failed_move_and_ever_less_often) {
    const auto fleet = fleet_with(1, 3, 0);
    const auto ranked = rank_servers("web", fleet);
    MovePlan plan("web");
    std::vector<std::int64_t> pauses;

    for (std::size_t i = 0; i < 100; ++i) {
        const auto move = plan.next(fleet, "10.0.0.1", {}).value();
        EXPECT_EQ(move.to, ranked[i % 3]);
        pauses.push_back(move.at.time_since_epoch() / seconds(1));
        plan.tried();
        plan.disconnected();
    }

    EXPECT_EQ(pauses[2], 12);
    EXPECT_TRUE(std::is_sorted(pauses.begin(), pauses.end()));
    EXPECT_EQ(pauses.back(), 600);
    EXPECT_EQ(plan.next(fleet, ranked[1], {}).value().at, MovePlan::Time(seconds(3)));
    EXPECT_FALSE(plan.next(fleet, ranked[0], {}));
}

}  // namespace
}  // namespace agent::authority
