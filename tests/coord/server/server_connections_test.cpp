#include "coord/server/server.hpp"
#include "tests/support/running_core.hpp"
#include "tests/support/wire_client.hpp"

#include <gtest/gtest.h>

#include <deque>

namespace coord {
namespace {

TEST(Server, closes_connections_above_its_limits_at_once) {
    ServerOptions options;
    options.connections_max = 2;
    RunningCore core(options);
    WireClient one(core.port());
    one.open();
    WireClient two(core.port());
    two.open();
    WireClient three(core.port());
    EXPECT_TRUE(three.is_closed());
    EXPECT_EQ(core.metric("roster_coord_connections_refused_total", "connections_max"), 1);

    two.ask(WireClient::request(1, OpCode::close_session));
    EXPECT_TRUE(two.is_closed());
    WireClient four(core.port());
    EXPECT_TRUE(four.open());
}

TEST(Server, closes_connections_above_the_limit_per_address_at_once) {
    ServerOptions options;
    options.connections_per_address_max = 1;
    RunningCore core(options);
    WireClient one(core.port());
    one.open();
    WireClient two(core.port());
    EXPECT_TRUE(two.is_closed());
    EXPECT_EQ(core.metric("roster_coord_connections_refused_total", "connections_per_address_max"),
              1);
}

TEST(Server, limits_the_connections_of_each_local_user) {
    ServerOptions options;
    options.connections_per_address_max = 1;
    options.find_account = [users = 0](int) mutable { return ++users == 1 ? "first" : "second"; };
    RunningCore core(options);
    WireClient one(core.port());
    one.open();

    WireClient two(core.port());
    EXPECT_TRUE(two.open());
    WireClient three(core.port());
    EXPECT_TRUE(three.is_closed());
}

TEST(Server, accepts_its_own_agent_above_all_limits) {
    ServerOptions options;
    options.connections_max = 1;
    options.connections_per_address_max = 1;
    RunningCore core(options);
    WireClient other(core.port());
    other.open();

    WireClient own{WireClient::Connected{core.server().dial()}};

    EXPECT_TRUE(own.open());
    EXPECT_EQ(own.ask(WireClient::create(1, "/a")).header.error, 0);
    own.close();
    WireClient third(core.port());
    EXPECT_TRUE(third.is_closed());
}

}  // namespace
}  // namespace coord
