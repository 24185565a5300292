#include "agent/fleet/repair/turns.hpp"

#include "tests/support/run_until.hpp"
#include "tests/support/running_core.hpp"

#include <gtest/gtest.h>

namespace agent::repair {
namespace {

TEST(Turns, a_service_has_one_and_the_hosts_have_their_share) {
    const std::map<std::string, Claim> claims{{"a", {{"web"}}}, {"b", {{}, {"db"}}}};

    EXPECT_NE(find_obstacle(claims, "c", {"web", 5}), "");
    EXPECT_NE(find_obstacle(claims, "a", {"web", 5}), "");
    EXPECT_NE(find_obstacle(claims, "c", {"api", 1}), "");
    EXPECT_EQ(find_obstacle(claims, "a", {"api", 1}), "");
    EXPECT_EQ(find_obstacle(claims, "c", {"db", 2}), "");
    EXPECT_NE(find_obstacle(claims, "c", {"db", 2, true}), "");
    EXPECT_EQ(find_obstacle(claims, "b", {"db", 2, true}), "");
}

TEST(Turns, the_next_host_gets_its_turn_when_the_first_is_done) {
    const coord::RunningCore core;
    boost::asio::io_context io;
    coord::Client client(io, {.connect = "127.0.0.1:" + std::to_string(core.port()), .resume = {}});
    client.start();
    Turns first(client, "host/1");
    Turns second(client, "host2");
    const auto has_turn = [&](Turns& turns) {
        return coord::run_task(io, turns.take({"web", 2})).value().empty();
    };

    EXPECT_TRUE(has_turn(first));
    EXPECT_FALSE(has_turn(second));
    first.release("web");
    EXPECT_TRUE(coord::run_until(io, [&] { return has_turn(second); }));
}

}  // namespace
}  // namespace agent::repair
