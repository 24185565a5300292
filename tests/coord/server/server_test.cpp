#include "coord/server/server.hpp"

#include "coord/raft/stopped_member.hpp"
#include "tests/support/running_core.hpp"
#include "tests/support/wire_client.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <deque>
#include <stdexcept>

namespace coord {
namespace {

using testing::HasSubstr;

std::string word(const RunningCore& core, std::string_view asked) {
    WireClient client(core.port());
    client.send(asked);
    return client.read_all();
}

TEST(Server, reports_a_port_that_is_in_use) {
    RunningCore core;
    TemporaryDirectory directory;
    boost::asio::io_context io;
    ServerOptions options;
    options.data_dir = directory.path();
    options.listen = {"127.0.0.1:" + std::to_string(core.port())};
    Server second(io, options);

    try {
        second.start();
        FAIL() << "it started";
    } catch (const std::runtime_error& error) {
        EXPECT_THAT(error.what(), HasSubstr(options.listen[0]));
        EXPECT_THAT(error.what(), HasSubstr("in use"));
    }
}

TEST(Server, starts_with_a_malformed_entry_in_its_log) {
    const TemporaryDirectory directory;
    ServerOptions options;
    options.data_dir = directory.path();
    RunningCore core(options);
    for (const auto* path : {"/before", "/behind"}) {
        WireClient client(core.port());
        ASSERT_TRUE(client.open());
        EXPECT_EQ(client.ask(WireClient::create(1, path)).header.error, 0);
        core.stop();
        StoppedMember(directory.path()).make_alone("no entry of any version");
        core.start();
    }

    WireClient client(core.port());
    ASSERT_TRUE(client.open());
    EXPECT_EQ(client.ask(WireClient::read(1, OpCode::exists, "/before")).header.error, 0);
    EXPECT_EQ(client.ask(WireClient::read(2, OpCode::exists, "/behind")).header.error, 0);
    EXPECT_EQ(core.metric("roster_coord_entries_malformed_total"), 2);
}

TEST(Server, listens_on_every_configured_address) {
    TemporaryDirectory directory;
    boost::asio::io_context io;
    ServerOptions options;
    options.data_dir = directory.path();
    options.listen = {"127.0.0.1:0", "[::1]:0", "localhost:0"};
    Server server(io, options);
    server.start();

    EXPECT_EQ(server.ports().size(), 3U);
    for (const auto port : server.ports()) EXPECT_NE(port, 0);
    server.stop();
}

TEST(Server, shows_the_ipv4_address_of_a_client_on_a_dual_stack_socket) {
    RunningCore core({}, "[::]");
    WireClient client(core.port());  // from 127.0.0.1
    client.open();

    const auto reply = client.ask(WireClient::request(1, OpCode::who_am_i));

    Decoder in(reply.body);
    EXPECT_EQ(in.int32(), 1);
    EXPECT_EQ(in.ustring(), "ip");
    EXPECT_EQ(in.ustring(), "127.0.0.1");
}

TEST(Server, keeps_acknowledged_writes_over_a_restart) {
    RunningCore core;
    {
        WireClient client(core.port());
        client.open();
        for (int i = 0; i < 100; ++i) {
            client.ask(WireClient::create(i, "/n" + std::to_string(i)));
        }
    }
    core.stop();
    core.start();

    WireClient client(core.port());
    client.open();
    for (int i = 0; i < 100; ++i) {
        const auto path = "/n" + std::to_string(i);
        EXPECT_EQ(client.ask(WireClient::read(i, OpCode::exists, path)).header.error, 0);
    }
}

TEST(Server, restores_a_snapshot_and_the_log_after_it) {
    ServerOptions options;
    options.snapshot_log_bytes = 20'000;
    RunningCore core(options);
    WireClient client(core.port());
    client.open();
    client.ask(WireClient::create(1, "/a"));
    for (int i = 0; i < 500; ++i) {
        client.ask(WireClient::set(i, "/a", std::to_string(i) + std::string(100, 'x')));
    }
    EXPECT_GT(core.metric("roster_raft_snapshots_total"), 0);

    core.stop();
    core.start();

    WireClient again(core.port());
    again.open();
    const auto data = again.ask(WireClient::read(1, OpCode::get_data, "/a"));
    EXPECT_EQ(Decoder(data.body).buffer(), "499" + std::string(100, 'x'));
}

TEST(Server, notifies_many_watchers_in_turns_and_each_once) {
    ServerOptions options;
    options.turn_max = std::chrono::milliseconds(0);  // one per turn
    RunningCore core(options);
    WireClient writer(core.port());
    writer.open();
    writer.ask(WireClient::create(1, "/a"));
    std::deque<WireClient> watchers;
    for (int i = 0; i < 20; ++i) {
        watchers.emplace_back(core.port()).open();
        watchers.back().ask(WireClient::read(1, OpCode::get_data, "/a", true));
    }
    const auto yielded = core.metric("roster_coord_turns_yielded_total");

    writer.send(WireClient::set(2, "/a", "new") + WireClient::read(3, OpCode::get_data, "/a"));

    for (auto& watcher : watchers) EXPECT_EQ(watcher.read_event().path, "/a");
    EXPECT_GE(core.metric("roster_coord_turns_yielded_total"), yielded + 10);
    for (auto& watcher : watchers) {
        EXPECT_EQ(watcher.ask(WireClient::read(2, OpCode::exists, "/a")).header.xid, 2);
    }
    EXPECT_EQ(writer.read_reply().header.xid, 2);
    EXPECT_EQ(writer.read_reply().header.xid, 3);
}

TEST(Server, returns_status_and_metrics_on_any_thread) {
    RunningCore core;
    WireClient client(core.port());
    client.open();
    client.ask(WireClient::create(1, "/a"));

    const auto status = core.server().status();

    EXPECT_TRUE(status.serving);
    EXPECT_EQ(status.leader, "127.0.0.1:" + std::to_string(core.port()));
    EXPECT_EQ(status.peers, std::vector<std::string>{status.leader});
    EXPECT_EQ(status.last_zxid, 2);
    EXPECT_EQ(core.metric("roster_coord_sessions"), 1);
    EXPECT_EQ(core.metric("roster_coord_serving"), 1);
    EXPECT_EQ(core.metric("roster_raft_leader"), 1);
}

TEST(Server, answers_only_enabled_four_letter_words) {
    ServerOptions options;
    options.four_letter_words = {"srvr"};
    RunningCore core(options);
    WireClient client(core.port());
    client.open();

    EXPECT_EQ(word(core, "stat"), "stat is not executed because it is not in the whitelist.\n");
    EXPECT_THAT(word(core, "srvr"), HasSubstr("Mode: "));
}

TEST(Server, stops_with_clients_connected_and_closes_them) {
    RunningCore core;
    WireClient client(core.port());
    client.open();
    core.stop();
    EXPECT_TRUE(client.is_closed());
}

}  // namespace
}  // namespace coord
