#include "agent/status/overview/stuck_master.hpp"

#include "agent/status/overview/core_state.hpp"
#include "coord/recipe/election.hpp"
#include "tests/support/run_until.hpp"
#include "tests/support/running_agent.hpp"

#include <gtest/gtest.h>

namespace agent::overview {
namespace {

TEST(StuckMaster, loses_its_lock_and_a_master_with_a_working_server_keeps_it) {
    const coord::RunningCore core{quick_core()};
    boost::asio::io_context io;
    coord::Client stuck(io, {.connect = address_of(core), .resume = {}});
    coord::Client well(io, {.connect = address_of(core), .resume = {}});
    stuck.start();
    well.start();
    std::vector<std::string> elected;
    const auto stand = [&elected](coord::Client& client, const std::string& node) {
        return coord::Election(client,
                               {"/master", coord::LockKind::exclusive, node},
                               {[&elected, node](auto) { elected.push_back(node); }, [] {}});
    };
    const auto first = stand(stuck, "stuck");
    ASSERT_TRUE(coord::run_until(io, [&] { return !elected.empty(); }));
    const auto second = stand(well, "well");
    coord::MembershipAnswer answer;
    answer.index = 10;
    answer.servers = {{.member = 1, .address = "a", .connected = true, .behind = 0},
                      {.member = 2, .address = "b", .connected = true, .behind = 3}};
    int looks = 0;
    StuckMaster watch(
        well,
        {.lock = "/master",
         .leads = [] { return true; },
         .list_servers = [&]() -> coord::Task<coord::MembershipAnswer> { co_return answer; },
         .find_server =
             [](const auto& node) {
                 return node == "well" ? "0000000000000001" : "0000000000000002";
             },
         .now =
             [&] {
                 return std::chrono::steady_clock::time_point(++looks * StuckServers::patience);
             }});

    watch.start();
    ASSERT_TRUE(coord::run_until(io, [&] { return elected.back() == "well"; }));
    const auto later = looks + 2;
    ASSERT_TRUE(coord::run_until(io, [&] { return looks >= later; }));

    EXPECT_EQ(elected, (std::vector<std::string>{"stuck", "well"}));
}

}  // namespace
}  // namespace agent::overview
