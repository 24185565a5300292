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

}  // namespace
}  // namespace coord
