#include "agent/discovery/registry/member_znode.hpp"

#include "tests/support/running_agent.hpp"

#include <gtest/gtest.h>

namespace agent::registry {
namespace {

using coord::run_task;
using coord::run_until;

TEST(MemberZnode, is_there_as_long_as_the_session) {
    coord::RunningCore core(quick_core());
    boost::asio::io_context io;
    coord::Client reader(io, {.connect = address_of(core), .resume = {}});
    reader.start();
    coord::Client client(io, {.connect = address_of(core), .resume = {}});
    MemberZnode member(client, "/clusterServers", test_node("host/1"));
    client.on_state([&](auto state) { member.on_session_state(state); });
    client.start();
    const auto read = [&] { return run_task(io, reader.get_data("/clusterServers/host%2F1")); };

    ASSERT_TRUE(run_until(io, [&] { return read().has_value(); }));
    EXPECT_EQ(read()->data, "10.0.0.1");
    EXPECT_EQ(read()->stat.ephemeral_owner, client.session().id);

    member.stop();
    run_task(io, client.close(std::chrono::seconds(3)));
    EXPECT_FALSE(read());
    reader.abandon();
}

}  // namespace
}  // namespace agent::registry
