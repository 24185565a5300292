#include "agent/fleet/repair/permits.hpp"

#include "tests/support/run_until.hpp"
#include "tests/support/running_core.hpp"

#include <gtest/gtest.h>

namespace agent::repair {
namespace {

TEST(Permits, a_service_has_one_and_the_hosts_have_their_share) {
    const std::map<std::string, Claim> claims{{"a", {{"web"}}}, {"b", {{}, {"db"}}}};

    EXPECT_NE(find_obstacle(claims, "c", {"web", 5}), "");
    EXPECT_NE(find_obstacle(claims, "a", {"web", 5}), "");
    EXPECT_NE(find_obstacle(claims, "c", {"api", 1}), "");
    EXPECT_EQ(find_obstacle(claims, "a", {"api", 1}), "");
    EXPECT_EQ(find_obstacle(claims, "c", {"db", 2}), "");
    EXPECT_NE(find_obstacle(claims, "c", {"db", 2, true}), "");
    EXPECT_EQ(find_obstacle(claims, "b", {"db", 2, true}), "");
}

TEST(Permits, the_next_host_gets_its_permit_when_the_first_is_done) {
    const coord::RunningCore core;
    boost::asio::io_context io;
    coord::Client client(io, {.connect = "127.0.0.1:" + std::to_string(core.port()), .resume = {}});
    client.start();
    Permits first(client, "host/1");
    Permits second(client, "host2");
    const auto has_permit = [&](Permits& permits) {
        return coord::run_task(io, permits.take({"web", 2})).value().empty();
    };

    EXPECT_TRUE(has_permit(first));
    EXPECT_FALSE(has_permit(second));
    first.release("web");
    EXPECT_TRUE(coord::run_until(io, [&] { return has_permit(second); }));
}

}  // namespace
}  // namespace agent::repair
