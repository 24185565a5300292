#include "coord/client/client_session.hpp"
#include "tests/support/scripted_session.hpp"

namespace coord {
namespace {

using testing::ElementsAre;

TEST_F(ClientSessionTest, requests_a_new_session) {
    open(options());

    const auto request = server.await_connect();

    EXPECT_EQ(request.session, SessionId{});
    EXPECT_EQ(request.last_zxid_seen, Zxid{});
    EXPECT_EQ(request.timeout_ms, 10000);
    EXPECT_EQ(request.password.size(), 16U);
    EXPECT_EQ(request.read_only, false);
    EXPECT_EQ(client->session().id, SessionId{});
    server.accept_session(session_id, 7000);
    await_state(SessionState::connected);
    EXPECT_EQ(client->session().id, session_id);
    EXPECT_EQ(client->session_timeout(), milliseconds(7000));
    EXPECT_THAT(states, ElementsAre(SessionState::connected));
}

TEST_F(ClientSessionTest, resumes_its_session_with_the_last_zxid_after_a_lost_connection) {
    connect(options());
    ask("/a");
    server.reply(server.await_request().xid, Zxid{77}, -101);
    ASSERT_TRUE(logged(1));

    server.drop();

    const auto request = server.await_connect();
    EXPECT_EQ(request.session, session_id);
    EXPECT_EQ(request.password, std::string(16, 'p'));
    EXPECT_EQ(request.last_zxid_seen, Zxid{77});
    server.accept_session(session_id);
    await_state(SessionState::connected);
    EXPECT_THAT(
        states,
        ElementsAre(SessionState::connected, SessionState::connecting, SessionState::connected));
}

TEST_F(ClientSessionTest, opens_a_new_session_when_the_old_one_has_expired) {
    connect(options());
    ask("/a");
    server.reply(server.await_request().xid, Zxid{77}, -101);
    ASSERT_TRUE(logged(1));
    server.drop();
    await_state(SessionState::connecting);
    ask("/waited");
    (void)server.await_connect();

    server.accept_session(SessionId{}, 0);

    const auto request = server.await_connect();
    EXPECT_EQ(request.session, SessionId{});
    EXPECT_EQ(request.last_zxid_seen, Zxid{});
    ASSERT_TRUE(logged(2));
    EXPECT_EQ(log.back(), "/waited -112");
    server.accept_session(SessionId{0x99});
    await_state(SessionState::connected);
    EXPECT_EQ(client->session().id, SessionId{0x99});
    EXPECT_THAT(states,
                ElementsAre(SessionState::connected,
                            SessionState::connecting,
                            SessionState::expired,
                            SessionState::connected));
}

TEST_F(ClientSessionTest, treats_another_session_id_as_expiry) {
    auto chosen = options();
    chosen.resume = SessionIdentity{session_id, {}};
    open(chosen);
    EXPECT_EQ(server.await_connect().session, session_id);

    server.accept_session(SessionId{0x99});

    EXPECT_EQ(server.await_connect().session, SessionId{});
    EXPECT_THAT(states, ElementsAre(SessionState::expired));
}

TEST_F(ClientSessionTest, resumes_a_given_session) {
    auto chosen = options();
    chosen.resume = SessionIdentity{session_id, {}};
    chosen.resume->password.fill('q');
    open(chosen);

    const auto request = server.await_connect();

    EXPECT_EQ(request.session, session_id);
    EXPECT_EQ(request.password, std::string(16, 'q'));
    server.accept_session(session_id);
    await_state(SessionState::connected);
    EXPECT_THAT(states, ElementsAre(SessionState::connected));
}

TEST_F(ClientSessionTest, restores_its_watches_before_anything_else) {
    connect(options());
    auto watch = [](Client& through) -> Task<void> {
        (void)co_await through.add_watch("/tree", WatchMode::persistent_recursive);
        (void)co_await through.get_children("/tree", true);
    };
    spawn(io, "watch", watch(*client));
    server.reply(server.await_request().xid, Zxid{50}, 0, std::string(4, '\0'));
    std::string children;
    Encoder(children).strings({});
    server.reply(server.await_request().xid, Zxid{50}, 0, children + stat_body());
    ASSERT_TRUE(run_until(io, [&] { return metric("roster_client_replies_total") == 2; }));
    server.drop();
    await_state(SessionState::connecting);
    ask("/waited");

    (void)server.await_connect();
    server.accept_session(session_id);

    const auto header = server.await_request();
    EXPECT_EQ(header.xid, set_watches_xid);
    EXPECT_EQ(header.op, OpCode::set_watches2);
    Decoder in(server.body());
    const auto request = SetWatchesRequest::decode(in, header.op);
    EXPECT_EQ(request.relative_zxid, Zxid{50});
    EXPECT_THAT(request.child, ElementsAre("/tree"));
    EXPECT_THAT(request.persistent_recursive, ElementsAre("/tree"));
    EXPECT_EQ(server.await_request().op, OpCode::exists);
}

TEST_F(ClientSessionTest, leaves_a_host_that_does_not_answer_the_handshake) {
    open(options(milliseconds(200)));
    (void)server.await_connect();

    server.await_disconnect();

    (void)server.await_connect();
    server.accept_session(session_id);
    await_state(SessionState::connected);
}

TEST_F(ClientSessionTest, connects_if_each_host_needs_more_than_its_part_of_the_timeout) {
    auto chosen = options(milliseconds(3000));
    for (int more = 0; more < 4; ++more) chosen.connect += "," + server.address();
    open(chosen);
    for (int given_up = 0; given_up < 3; ++given_up) {
        (void)server.await_connect();
        server.await_disconnect();
    }

    (void)server.await_connect();
    io.run_for(milliseconds(700));
    server.accept_session(session_id);

    await_state(SessionState::connected);
    EXPECT_EQ(metric("roster_client_connect_attempts_total"), 4);
}

TEST_F(ClientSessionTest, tries_the_next_host_after_a_refused_connection) {
    auto chosen = options();
    chosen.connect = "127.0.0.1:1," + server.address();
    open(chosen);

    (void)server.await_connect();
    server.accept_session(session_id);

    await_state(SessionState::connected);
}

TEST_F(ClientSessionTest, returns_if_the_better_server_refuses) {
    connect(options());
    ASSERT_TRUE(client->rank_servers("127.0.0.1:1," + server.address(), milliseconds(0)));

    ASSERT_TRUE(client->move_to("127.0.0.1:1"));

    EXPECT_EQ(client->server(), "");
    EXPECT_EQ(server.await_connect().session, session_id);
    server.accept_session(session_id);
    await_state(SessionState::connected);
    EXPECT_EQ(client->server(), "127.0.0.1");
}

TEST_F(ClientSessionTest, retries_a_closed_local_port_often) {
    auto chosen = options();
    chosen.connect = "127.0.0.1:1";
    open(chosen);

    // With pauses that keep doubling, this many attempts would take more than ten seconds.
    const auto often = [&] { return metric("roster_client_connect_attempts_total") >= 20; };
    EXPECT_TRUE(run_until(io, often, milliseconds(10000)));
}

TEST_F(ClientSessionTest, resolves_host_names) {
    auto chosen = options();
    chosen.connect = "localhost" + chosen.connect.substr(chosen.connect.find(':'));
    open(chosen);

    (void)server.await_connect();
    server.accept_session(session_id);

    await_state(SessionState::connected);
}

TEST_F(ClientSessionTest, resets_the_last_zxid_if_all_servers_refuse_it_too_long) {
    connect(options(milliseconds(90)));
    ask("/a");
    server.reply(server.await_request().xid, Zxid{77}, -101);
    ASSERT_TRUE(logged(1));
    server.drop();

    // A restored ensemble does the same if its newest zxid is below 77.
    auto request = server.await_connect();
    while (request.last_zxid_seen != Zxid{}) {
        EXPECT_EQ(request.last_zxid_seen, Zxid{77});
        server.drop();
        request = server.await_connect();
    }

    EXPECT_EQ(request.session, session_id);
}

TEST_F(ClientSessionTest, close_ends_the_session_after_earlier_requests) {
    connect(options());
    ask("/a");
    bool closed = false;
    auto close = [](Client& closing, bool& done) -> Task<void> {
        co_await closing.close(milliseconds(10000));
        done = true;
    };
    spawn(io, "close", close(*client, closed));
    const auto asked = server.await_request();
    const auto header = server.await_request();
    ask("/late");
    ASSERT_TRUE(logged(1));
    EXPECT_THAT(log, ElementsAre("/late -112"));

    EXPECT_EQ(header.op, OpCode::close_session);
    server.reply(asked.xid, Zxid{1}, 0, stat_body());
    server.reply(header.xid, Zxid{2});

    ASSERT_TRUE(run_until(io, [&] { return closed; }));
    EXPECT_THAT(log, ElementsAre("/late -112", "/a 0"));
    EXPECT_THAT(states, ElementsAre(SessionState::connected, SessionState::closed));
    server.await_disconnect();
}

TEST_F(ClientSessionTest, close_has_a_timeout) {
    connect(options());
    ask("/a");

    run_task(io, client->close(milliseconds(50)));

    ASSERT_TRUE(logged(1));
    EXPECT_THAT(log, ElementsAre("/a -4"));
    EXPECT_EQ(client->state(), SessionState::closed);
}

TEST_F(ClientSessionTest, close_is_retried_after_a_lost_connection) {
    connect(options());
    bool closed = false;
    auto close = [](Client& closing, bool& done) -> Task<void> {
        co_await closing.close(milliseconds(10000));
        done = true;
    };
    spawn(io, "close", close(*client, closed));
    EXPECT_EQ(server.await_request().op, OpCode::close_session);

    server.drop();
    (void)server.await_connect();
    server.accept_session(session_id);

    const auto again = server.await_request();
    EXPECT_EQ(again.op, OpCode::close_session);
    server.reply(again.xid, Zxid{2});
    EXPECT_TRUE(run_until(io, [&] { return closed; }));
}

TEST_F(ClientSessionTest, abandon_keeps_the_session_and_fails_pending_operations) {
    connect(options());
    ask("/a");
    EXPECT_EQ(server.await_request().op, OpCode::exists);

    client->abandon();

    server.await_disconnect();
    ASSERT_TRUE(logged(1));
    EXPECT_THAT(log, ElementsAre("/a -4"));
    EXPECT_EQ(states.back(), SessionState::closed);
}

}  // namespace
}  // namespace coord
