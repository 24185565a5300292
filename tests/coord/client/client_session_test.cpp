#include "coord/client/client_session.hpp"

#include "coord/client/client.hpp"
#include "tests/support/run_until.hpp"
#include "tests/support/scripted_server.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace coord {
namespace {

using std::chrono::milliseconds;
using testing::ElementsAre;

constexpr SessionId session_id{0x1234};

class ClientSessionTest : public testing::Test {
protected:
    ClientOptions options(milliseconds timeout = milliseconds(10000)) {
        ClientOptions chosen;
        chosen.connect = server.address();
        chosen.session_timeout = timeout;
        return chosen;
    }

    void open(const ClientOptions& chosen) {
        client = std::make_unique<Client>(io, chosen);
        client->on_state([this](SessionState state) { states.push_back(state); });
        client->on_event(
            [this](const WatcherEvent& event) { log.push_back("event " + event.path); });
        client->start();
    }

    // Returns a client with an open session.
    void connect(ClientOptions chosen) {
        const auto timeout = static_cast<std::int32_t>(chosen.session_timeout.count());
        open(std::move(chosen));
        (void)server.await_connect();
        server.accept_session(session_id, timeout);
        await_state(SessionState::connected);
    }

    void await_state(SessionState state) {
        ASSERT_TRUE(run_until(io, [&] { return client->state() == state; }));
    }

    // Sends a request in the background, and adds its result to `log`.
    void ask(std::string path) {
        auto asked =
            [](Client& through, std::string wanted, std::vector<std::string>& noted) -> Task<void> {
            const auto answer = co_await through.exists(wanted);
            const auto error = answer ? Error() : answer.error();
            noted.push_back(wanted + " " + std::to_string(error.value()));
        };
        spawn(io, "ask", asked(*client, std::move(path), log));
    }

    bool logged(std::size_t lines) {
        return run_until(io, [&] { return log.size() >= lines; });
    }

    [[nodiscard]] double metric(std::string_view name) const {
        for (const auto& metric : client->metrics()) {
            if (metric.name == name) return metric.value;
        }
        return -1;
    }

    static std::string stat_body() {
        std::string body;
        Encoder(body).stat({});
        return body;
    }

    boost::asio::io_context io;
    ScriptedServer server{io};
    std::unique_ptr<Client> client;
    std::vector<SessionState> states;
    std::vector<std::string> log;
};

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

TEST_F(ClientSessionTest, leaves_a_host_that_does_not_answer_the_handshake) {
    open(options(milliseconds(200)));
    (void)server.await_connect();

    server.await_disconnect();

    (void)server.await_connect();
    server.accept_session(session_id);
    await_state(SessionState::connected);
}

TEST_F(ClientSessionTest, tries_the_next_host_after_a_refused_connection) {
    auto chosen = options();
    chosen.connect = "127.0.0.1:1," + server.address();
    open(chosen);

    (void)server.await_connect();
    server.accept_session(session_id);

    await_state(SessionState::connected);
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
