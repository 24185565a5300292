#include "coord/proto/error.hpp"
#include "coord/server/request_processor.hpp"
#include "tests/support/recording_outlet.hpp"
#include "tests/support/running_core.hpp"
#include "tests/support/wire_client.hpp"

#include <gtest/gtest.h>

#include <atomic>

namespace coord {
namespace {

struct FeedRequestsTest : testing::Test {
    using Verb = FollowRequest::Verb;

    ServerOptions options() {
        ServerOptions given;
        given.tick = std::chrono::milliseconds(50);
        given.fan_out_threads = 2;
        given.watches_per_connection_max = 4;
        given.find_rights = [this](int, const TlsPeer*) -> ClientRights {
            return [this](const ZnodeUse& use) {
                return Ruling{use.kind != ZnodeUse::Kind::read_all || may_read_all};
            };
        };
        return given;
    }
    FeedRequestsTest() {
        writer.open(40'000);
        writer.ask(WireClient::create(1, "/s"));
    }

    // Returns true if the server has agreed on feeds.
    static bool greet(WireClient& who) {
        who.send(WireClient::connect_frame({{}, 40'000, {}, "", false, true}));
        return ConnectResponse::decode(who.read_frame().value()).value().has_feeds;
    }
    static std::string follow(const FollowRequest& request) {
        return WireClient::request(9, OpCode::follow, WireClient::encoded(request));
    }
    static FollowRequest everything() { return {Verb::open, FeedId{1}, "/s", 2}; }
    Errc verdict(const FollowRequest& request) {
        return Errc{client.ask(follow(request)).header.error};
    }
    static std::string changes(WireClient& who) {
        const auto frame = who.read_reply();
        EXPECT_EQ(frame.header.xid, changes_xid);
        return describe_changes(frame.body);
    }

    std::atomic<bool> may_read_all = true;
    RunningCore core{options()};
    WireClient client{core.port()};
    WireClient writer{core.port()};
};

TEST_F(FeedRequestsTest, a_client_that_has_not_asked_sees_nothing_of_feeds) {
    client.send(WireClient::connect_frame({{}, 40'000, {}, "", false}));

    EXPECT_EQ(client.read_frame().value().size(), 37U);
    EXPECT_EQ(verdict(everything()), Errc::unimplemented);
    EXPECT_TRUE(client.is_closed());
}

TEST_F(FeedRequestsTest, followers_on_all_threads_get_the_value) {
    WireClient other(core.port());
    for (auto* const follower : {&client, &other}) {
        ASSERT_TRUE(greet(*follower));
        follower->ask(follow(everything()));
    }

    writer.ask(WireClient::create(2, "/s/a"));

    EXPECT_EQ(changes(client), "put /s/a=data");
    EXPECT_EQ(changes(other), "put /s/a=data");
}

TEST_F(FeedRequestsTest, a_followers_own_write_comes_as_event_then_value_then_response) {
    greet(client);
    verdict(everything());
    client.ask(WireClient::read(1, OpCode::exists, "/s/a", true));

    client.send(WireClient::create(2, "/s/a") + WireClient::request(3, OpCode::close_session));

    EXPECT_EQ(client.read_event().path, "/s/a");
    EXPECT_EQ(changes(client), "put /s/a=data");
    EXPECT_EQ(client.read_reply().header.xid, 2);
    EXPECT_EQ(client.read_reply().header.xid, 3);
    EXPECT_TRUE(client.is_closed());
}

TEST_F(FeedRequestsTest, a_ping_tells_how_far_the_feeds_are_complete) {
    greet(client);
    verdict(everything());
    const auto zxid = writer.ask(WireClient::create(2, "/elsewhere")).header.zxid;

    const auto frame = client.ask(WireClient::request(ping_xid, OpCode::ping));

    EXPECT_EQ(frame.header.xid, changes_xid);
    EXPECT_EQ(frame.header.zxid, zxid);
    EXPECT_EQ(client.read_reply().header.xid, ping_xid);
}

TEST_F(FeedRequestsTest, a_value_is_sent_only_to_those_who_may_read_it) {
    greet(client);
    verdict(everything());
    const std::vector<Acl> closed{{perm::all, {"ip", "10.1.1.1"}}};
    const CreateRequest secret{"/s/secret", "x", closed};

    writer.ask(WireClient::request(2, OpCode::create, WireClient::encoded(secret, OpCode::create)));
    writer.ask(WireClient::create(3, "/s/open"));

    EXPECT_EQ(changes(client), "put /s/open=data");
}

TEST_F(FeedRequestsTest, a_client_that_loses_its_rights_comes_back_without_feeds) {
    greet(client);
    verdict(everything());

    may_read_all = false;

    EXPECT_TRUE(client.is_closed());
    WireClient again(core.port());
    EXPECT_FALSE(greet(again));
}

TEST_F(FeedRequestsTest, bad_requests_are_refused_and_the_connection_goes_on) {
    greet(client);
    const auto add = [](std::vector<std::string_view> children) {
        return FollowRequest{.verb = Verb::add, .feed = FeedId{1}, .children = std::move(children)};
    };

    EXPECT_EQ(verdict(add({"a"})), Errc::no_watcher);
    EXPECT_EQ(verdict({Verb::open, FeedId{1}, "s/", 2}), Errc::bad_arguments);
    EXPECT_EQ(verdict({Verb::open, FeedId{1}, "/s", 0}), Errc::marshalling_error);
    EXPECT_EQ(verdict(everything()), Errc::ok);
    EXPECT_EQ(verdict(add({"a"})), Errc::bad_arguments);
    EXPECT_EQ(verdict({Verb::open, FeedId{1}, "/s", 2, FeedScope::chosen}), Errc::ok);
    EXPECT_EQ(verdict(add({"a/b"})), Errc::bad_arguments);
    EXPECT_EQ(verdict(add({"a", "b", "c", "d"})), Errc::throttled_op);
    EXPECT_EQ(verdict(add({"a", "b", "c"})), Errc::ok);
    EXPECT_EQ(verdict({Verb::close, FeedId{7}}), Errc::ok);
}

TEST_F(FeedRequestsTest, a_connection_has_at_most_a_thousand_feeds) {
    const RunningCore roomy;
    WireClient greedy(roomy.port());
    greet(greedy);

    for (int feed = 0; feed <= 1000; ++feed) {
        const auto reply = greedy.ask(follow({Verb::open, FeedId{feed}, "/s", 1}));
        ASSERT_EQ(Errc{reply.header.error}, feed < 1000 ? Errc::ok : Errc::throttled_op);
    }
}

TEST_F(FeedRequestsTest, a_follower_that_reads_nothing_stays_connected_and_delays_no_write) {
    greet(client);
    verdict(everything());
    const std::string value(500'000, 'x');
    writer.ask(WireClient::create(2, "/s/a"));

    // More than output_bytes_max.
    for (int i = 0; i < 140; ++i)
        ASSERT_EQ(writer.ask(WireClient::set(3, "/s/a", value)).header.error, 0);
    writer.ask(WireClient::set(3, "/s/a", "last"));

    int frames = 1;
    while (!changes(client).ends_with("put /s/a=last")) ++frames;
    EXPECT_LT(frames, 70);
    EXPECT_EQ(verdict(everything()), Errc::ok);
}

TEST_F(FeedRequestsTest, a_follower_gets_many_large_responses_whole_and_in_order) {
    greet(client);
    verdict(everything());
    writer.ask(WireClient::create(2, "/large"));
    writer.ask(WireClient::set(3, "/large", std::string(500'000, 'x')));
    std::string requests;
    for (int xid = 1; xid <= 40; ++xid)
        requests += WireClient::read(xid, OpCode::get_data, "/large");

    client.send(requests);

    for (int xid = 1; xid <= 40; ++xid) ASSERT_EQ(client.read_reply().header.xid, xid);
}

// A single server without sockets and clock, with one client.
struct WaitingReaderTest : testing::Test {
    using Time = RequestProcessor::Time;

    WaitingReaderTest() {
        options.wall_clock_ms = [] { return 1; };
        processor.set_member(MemberId{1});
        processor.standing_changed({Role::leader, Term{1}, MemberId{1}, true}, {});
        processor.take(*client, WireClient::encoded(ConnectRequest{{}, 9000, {}, "", false, true}));
        turn({});
        client->out.clear();
    }
    void turn(Time now) {
        processor.end_turn();
        for (const auto& entry : std::exchange(log, {})) processor.apply(Term{1}, *entry, now);
    }

    ServerOptions options;
    ServerCounters counters;
    std::vector<WriteQueue::Entry> log;
    RequestProcessor processor{options,
                               counters,
                               {[this](const WriteQueue::Entry& entry) {
                                    log.push_back(entry);
                                    return true;
                                },
                                {},
                                [] {},
                                {1, [](std::size_t, const fan_out::Orders&) {}}}};
    std::shared_ptr<Conversation> client = std::make_shared<Conversation>();
};

TEST_F(WaitingReaderTest, keeps_its_session_and_hears_from_the_server_in_time) {
    for (int second = 1; second <= 30; ++second) {
        const Time now{std::chrono::seconds(second)};
        processor.keep_waiting(*client, now);
        processor.expire_sessions(now);
        turn(now);
    }

    EXPECT_EQ(client->phase, Phase::open);
    RecordingOutlet received;
    received.write(client->out);
    EXPECT_EQ(received.frames(), std::vector<std::string>(10, "reply -2"));
}

TEST_F(WaitingReaderTest, waits_longer_the_more_output_is_unread) {
    options.output_bytes_total_max = 1000;
    const auto pause_with = [&](std::size_t unread) {
        client->out.assign(unread, 'x');
        processor.count_output(*client);
        return processor.pause_for_readers().count();
    };

    EXPECT_EQ(pause_with(500), 0);
    EXPECT_EQ(pause_with(750), 10'000);
    EXPECT_EQ(pause_with(5000), 20'000);
}

}  // namespace
}  // namespace coord
