#include "agent/cluster/authority/server_mover.hpp"

#include "agent/cluster/authority/cluster_config.hpp"
#include "tests/support/run_until.hpp"
#include "tests/support/running_core.hpp"

#include <fmt/format.h>
#include <gtest/gtest.h>

#include <unistd.h>

namespace agent::authority {
namespace {

// One core with four addresses plays a voter and three stand-bys.
struct ServerMoverTest : testing::Test {
    ServerMoverTest() {
        coord::ServerOptions options;
        options.data_dir = directory.path();
        options.listen.clear();
        for (int i = 1; i <= 4; ++i) {
            const auto address =
                fmt::format("127.{}.{}.{}", 128 + ::getpid() / 256 % 64, ::getpid() % 256, i);
            credentials.servers.push_back(address);
            if (i > 1) credentials.standbys.push_back(address);
            options.listen.push_back(connect_string({address}));
        }
        core.emplace(io, options).start();
        client.on_state([this](auto state) { mover.on_session_state(state); });
    }
    bool arrives_at(const std::string& server) {
        return coord::run_until(io, [&] { return client.server() == server; });
    }

    const coord::TemporaryDirectory directory;
    boost::asio::io_context io;
    std::optional<coord::Server> core;
    Credentials credentials;
    coord::Client client{io, {.connect = "127.0.0.1:1", .resume = {}}};
    ServerMover mover{client, "web", credentials};
};

TEST_F(ServerMoverTest, avoids_stand_bys_that_are_not_well_and_moves_once_one_is) {
    const auto ranked = rank_servers("web", fleet_of(credentials));
    bulletins::Bulletins bulletins;
    bulletins.core.servers = {
        {.address = ranked[0] + ":2888", .is_connected = false},
        {.address = ranked[1] + ":2888", .is_connected = true, .is_late = true},
        {.address = ranked[2] + ":2888", .is_connected = true, .is_full = true},
        {.address = "no address"}};
    mover.publish(bulletins);
    client.start();
    ASSERT_TRUE(arrives_at(credentials.servers.front()));
    const auto session = client.session().id;

    bulletins.core.servers[1].is_late = false;
    mover.publish(bulletins);

    ASSERT_TRUE(arrives_at(ranked[1]));
    EXPECT_EQ(client.session().id, session);
}

}  // namespace
}  // namespace agent::authority
