#include "coord/client/client_session.hpp"

#include "tests/support/scripted_session.hpp"

namespace coord {
namespace {

using testing::ElementsAre;

TEST_F(ClientSessionTest, a_path_with_the_chroot_as_a_mere_prefix_is_not_below_it) {
    auto below = options();
    below.connect += "/app";
    connect(below);

    server.notify(EventType::node_created, "/application");
    server.notify(EventType::node_created, "/app/lication");
    server.notify(EventType::node_created, "/app");

    ASSERT_TRUE(logged(3));
    EXPECT_THAT(log, ElementsAre("event /application", "event /lication", "event /"));
}

TEST_F(ClientSessionTest, limits_the_rate_of_pings_with_a_short_timeout) {
    const auto begun = std::chrono::steady_clock::now();
    open(options());
    server.await_connect();
    server.accept_session(session_id, 1);
    await_state(SessionState::connected);

    EXPECT_EQ(server.await_request().op, OpCode::ping);

    EXPECT_GE(std::chrono::steady_clock::now() - begun, milliseconds(50));
}

TEST_F(ClientSessionTest, reads_frames_in_pieces) {
    connect(options());
    ask("/a");
    const auto request = server.await_request();
    const auto bytes =
        ScriptedServer::framed(ScriptedServer::reply_content(request.xid, Zxid{5}, 0, stat_body()));

    for (const char byte : bytes) {
        server.send({&byte, 1});
        io.poll();
    }

    ASSERT_TRUE(logged(1));
    EXPECT_THAT(log, ElementsAre("/a 0"));
    EXPECT_EQ(client->last_zxid(), Zxid{5});
}

TEST_F(ClientSessionTest, delivers_events_and_replies_in_the_order_of_the_socket) {
    connect(options());
    ask("/a");
    ask("/b");
    const auto first = server.await_request();
    const auto second = server.await_request();

    server.reply(first.xid, Zxid{5}, -101);
    server.notify(EventType::node_created, "/b");
    server.reply(second.xid, Zxid{6}, 0, stat_body());

    ASSERT_TRUE(logged(3));
    EXPECT_THAT(log, ElementsAre("/a -101", "event /b", "/b 0"));
}

TEST_F(ClientSessionTest, sends_the_requests_of_one_turn_together) {
    connect(options());

    for (int i = 0; i < 100; ++i) ask("/" + std::to_string(i));

    for (int i = 0; i < 100; ++i) EXPECT_EQ(server.await_request().xid, i + 1);
}

// ZooKeeper 3.5 responds to addWatch in this way, ahead of earlier requests.
TEST_F(ClientSessionTest, reports_an_ensemble_that_is_too_old) {
    connect(options());
    ask("/a");
    ask("/b");
    const auto first = server.await_request();
    testing::internal::CaptureStderr();

    server.reply(first.xid + 1, Zxid{5}, static_cast<int>(Errc::unimplemented));
    await_state(SessionState::connecting);

    const auto log_text = testing::internal::GetCapturedStderr();
    EXPECT_NE(log_text.find("3.6 or newer"), std::string::npos) << log_text;
}

TEST_F(ClientSessionTest, disconnects_from_a_server_that_answers_out_of_order) {
    connect(options());
    ask("/a");
    ask("/b");
    const auto first = server.await_request();

    server.reply(first.xid + 1, Zxid{5}, 0, stat_body());

    server.await_disconnect();
    ASSERT_TRUE(logged(2));
    EXPECT_THAT(log, ElementsAre("/a -4", "/b -4"));
}

TEST_F(ClientSessionTest, disconnects_from_a_server_that_sends_a_frame_above_the_limit) {
    auto chosen = options();
    chosen.frame_bytes_max = 1000;
    connect(chosen);
    ask("/a");
    (void)server.await_request();

    server.send(std::string_view("\x00\x00\x03\xe9", 4));

    server.await_disconnect();
    ASSERT_TRUE(logged(1));
    EXPECT_THAT(log, ElementsAre("/a -4"));
}

TEST_F(ClientSessionTest, fails_only_the_request_with_a_malformed_reply) {
    connect(options());
    ask("/a");
    ask("/b");

    server.reply(server.await_request().xid, Zxid{5}, 0, "short");
    server.reply(server.await_request().xid, Zxid{5}, 0, stat_body());

    ASSERT_TRUE(logged(2));
    EXPECT_THAT(log, ElementsAre("/a -5", "/b 0"));
    EXPECT_EQ(client->state(), SessionState::connected);
}

TEST_F(ClientSessionTest, does_not_retry_requests_in_flight_but_sends_waiting_ones) {
    connect(options());
    ask("/lost");
    (void)server.await_request();
    server.drop();
    await_state(SessionState::connecting);
    ask("/waited");
    ASSERT_TRUE(logged(1));
    EXPECT_THAT(log, ElementsAre("/lost -4"));

    (void)server.await_connect();
    server.accept_session(session_id);
    const auto request = server.await_request();

    EXPECT_EQ(ReadRequest::decode(*std::make_unique<Decoder>(server.body())).path, "/waited");
    server.reply(request.xid, Zxid{1}, 0, stat_body());
    ASSERT_TRUE(logged(2));
    EXPECT_EQ(log.back(), "/waited 0");
}

TEST_F(ClientSessionTest, pings_after_a_third_and_disconnects_after_two_thirds_of_the_timeout) {
    const auto begun = std::chrono::steady_clock::now();  // before the client's timers start
    connect(options(milliseconds(300)));

    const auto ping = server.await_request();

    EXPECT_EQ(ping.op, OpCode::ping);
    EXPECT_EQ(ping.xid, ping_xid);
    EXPECT_GE(std::chrono::steady_clock::now() - begun, milliseconds(90));
    server.await_disconnect();
    EXPECT_GE(std::chrono::steady_clock::now() - begun, milliseconds(190));
    EXPECT_EQ(server.await_connect().session, session_id);
}

TEST_F(ClientSessionTest, stays_as_long_as_pings_are_answered) {
    connect(options(milliseconds(150)));

    for (int i = 0; i < 6; ++i) {
        ASSERT_EQ(server.await_request().op, OpCode::ping);
        server.reply(ping_xid, Zxid{1});
    }

    EXPECT_THAT(states, ElementsAre(SessionState::connected));
}

TEST_F(ClientSessionTest, moves_its_session_between_requests) {
    ScriptedServer better(io);
    connect(options());
    ASSERT_TRUE(client->rank_servers(better.address() + "," + server.address(), milliseconds(0)));
    ask("/a");
    const auto asked = server.await_request();
    EXPECT_FALSE(client->move_to(better.address()));
    server.reply(asked.xid, Zxid{77}, 0, stat_body());
    ASSERT_TRUE(logged(1));

    ASSERT_TRUE(client->move_to(better.address()));
    ask("/b");

    EXPECT_EQ(better.await_connect().session, session_id);
    better.accept_session(session_id);
    better.reply(better.await_request().xid, Zxid{78}, 0, stat_body());
    ASSERT_TRUE(logged(2));
    EXPECT_THAT(log, ElementsAre("/a 0", "/b 0"));
    EXPECT_EQ(metric("roster_client_moves_total"), 1);
    EXPECT_EQ(metric("roster_client_connection_losses_total"), 0);
}

TEST_F(ClientSessionTest, fails_requests_that_wait_longer_than_the_session_timeout) {
    open(options(milliseconds(100)));

    ask("/a");

    ASSERT_TRUE(logged(1));
    EXPECT_THAT(log, ElementsAre("/a -4"));
}

TEST_F(ClientSessionTest, limits_requests_in_flight_and_waiting) {
    auto chosen = options();
    chosen.outstanding_max = 2;
    chosen.waiting_max = 1;
    connect(chosen);

    for (const auto* path : {"/1", "/2", "/3", "/4"}) ask(path);

    ASSERT_TRUE(logged(1));
    EXPECT_THAT(log, ElementsAre("/4 -127"));
    const auto first = server.await_request();
    EXPECT_EQ(server.await_request().xid, 2);
    server.reply(first.xid, Zxid{1}, -101);
    EXPECT_EQ(server.await_request().xid, 3);
}

TEST_F(ClientSessionTest, refuses_a_request_that_is_too_large_for_servers) {
    auto chosen = options();
    chosen.request_bytes_max = 100;
    connect(chosen);

    const auto result = run_task(io, client->set_data("/a", std::string(100, 'x')));

    EXPECT_EQ(result.error(), Errc::bad_arguments);
    EXPECT_EQ(client->state(), SessionState::connected);
}

TEST_F(ClientSessionTest, can_be_destroyed_with_pending_operations) {
    connect(options());
    ask("/flying");
    (void)server.await_request();
    server.drop();
    await_state(SessionState::connecting);
    ask("/waiting");
    io.poll();

    client.reset();

    ASSERT_TRUE(logged(2));
    EXPECT_THAT(log, ElementsAre("/flying -4", "/waiting -4"));
}

TEST_F(ClientSessionTest, can_be_destroyed_from_its_own_callback) {
    connect(options());
    ask("/a");
    client->on_event([this](const WatcherEvent&) { client.reset(); });

    server.notify(EventType::node_created, "/b");

    ASSERT_TRUE(logged(2));
    EXPECT_THAT(log, ElementsAre("event /b", "/a -4"));
}

TEST_F(ClientSessionTest, has_metrics_for_its_events) {
    connect(options());
    ask("/a");
    (void)server.await_request();
    server.drop();
    ASSERT_TRUE(logged(1));

    EXPECT_EQ(metric("roster_client_connect_attempts_total"), 1);
    EXPECT_EQ(metric("roster_client_connects_total"), 1);
    EXPECT_EQ(metric("roster_client_requests_total"), 1);
    EXPECT_EQ(metric("roster_client_replies_total"), 0);
    EXPECT_EQ(metric("roster_client_connection_losses_total"), 1);
    EXPECT_EQ(metric("roster_client_outstanding"), 0);
}

}  // namespace
}  // namespace coord
