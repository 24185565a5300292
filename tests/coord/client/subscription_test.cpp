#include "coord/client/subscription.hpp"

#include "tests/support/authority.hpp"
#include "tests/support/run_until.hpp"
#include "tests/support/running_core.hpp"
#include "tests/support/scripted_server.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace coord {
namespace {

struct SubscriptionTest : testing::Test {
    void subscribe(ClientOptions options) {
        client.emplace(io, std::move(options));
        client->on_event([this](const WatcherEvent& event) { events.push_back(event.path); });
        subscription.emplace(*client, "/s", 2, FeedScope::chosen);
        subscription->start([this](const std::vector<FeedChange>& changes) {
            // A reader that falls behind gets a gap, which has no value.
            for (const auto& change : changes)
                if (change.kind != FeedChange::Kind::gap) values.emplace_back(change.data);
        });
        client->start();
    }
    void subscribe(const std::string& connect, bool asks_for_feeds = true) {
        ClientOptions options;
        options.connect = connect;
        options.asks_for_feeds = asks_for_feeds;
        subscribe(std::move(options));
    }
    void open() {
        run_task(io, client->ensure_path("/s/a")).value();
        run_task(io, subscription->open({"a"})).value();
    }
    [[nodiscard]] std::string address() const {
        return "127.0.0.1:" + std::to_string(core->port());
    }

    std::optional<RunningCore> core{std::in_place};
    boost::asio::io_context io;
    std::optional<Client> client;
    std::optional<Subscription> subscription;
    std::vector<std::string> values;
    std::vector<std::string> events;
};

TEST_F(SubscriptionTest, the_value_and_its_event_arrive_before_the_response_to_the_write) {
    subscribe(address() + "/chroot");
    open();

    run_task(io, client->set_data("/s/a", "1")).value();

    EXPECT_THAT(values, testing::ElementsAre("1"));
    EXPECT_THAT(events, testing::ElementsAre("/s/a"));
}

TEST_F(SubscriptionTest, a_client_that_asks_for_no_feeds_gets_watch_events) {
    subscribe(address(), false);
    open();

    run_task(io, client->set_data("/s/a", "1")).value();

    EXPECT_THAT(values, testing::IsEmpty());
    EXPECT_THAT(events, testing::ElementsAre("/s/a"));
}

TEST_F(SubscriptionTest, a_closed_feed_leaves_nothing_on_the_server) {
    subscribe(address());
    open();
    ASSERT_TRUE(run_until(io, [&] { return core->metric("roster_coord_watches") == 2; }));

    subscription->close();

    EXPECT_TRUE(run_until(io, [&] { return core->metric("roster_coord_watches") == 0; }));
}

TEST_F(SubscriptionTest, a_server_that_has_not_agreed_gets_only_zookeepers_operations) {
    ScriptedServer server(io);
    subscribe(server.address());
    EXPECT_TRUE(server.await_connect().asks_for_feeds);
    server.accept_session(SessionId{1});
    ASSERT_TRUE(run_until(io, [&] { return client->state() == SessionState::connected; }));

    subscription->drop("a");
    subscription->close();
    EXPECT_EQ(server.await_request().op, OpCode::remove_watches);

    server.reply(changes_xid, Zxid{5});
    server.await_disconnect();
    EXPECT_EQ(client->last_zxid(), Zxid{});
}

TEST_F(SubscriptionTest, two_threads_of_the_server_share_a_tls_connection) {
    const TemporaryDirectory directory;
    const tests::Authority authority;
    const auto issued = authority.issue();
    tests::write_file(directory.path() / "server.pem", issued.pem);
    tests::write_file(directory.path() / "server.key", issued.key_pem);
    tests::write_file(directory.path() / "ca.pem", authority.pem);
    ServerOptions server;
    server.tls_listen = {"127.0.0.1:0"};
    server.tls.certificate = directory.path() / "server.pem";
    server.tls.key = directory.path() / "server.key";
    core.emplace(server);
    ClientOptions options;
    options.connect = "127.0.0.1:" + std::to_string(core->tls_port());
    options.tls.emplace().files.authorities = directory.path() / "ca.pem";
    subscribe(options);
    open();

    std::vector<std::string> written;
    for (std::size_t i = 0; i < 200; ++i) written.emplace_back(50'000 + i, 'x');
    const auto write = [this](std::string value) -> Task<void> {
        (void)co_await client->set_data("/s/a", std::move(value));
    };
    for (const auto& value : written) spawn(io, "write", write(value));
    ASSERT_TRUE(run_until(io, [&] { return !values.empty(); }));
    run_task(io, client->sync("/")).value();

    EXPECT_TRUE(std::is_sorted(values.begin(), values.end()));
    EXPECT_EQ(client->state(), SessionState::connected);
    run_task(io, client->set_data("/s/a", "last")).value();
    EXPECT_EQ(values.back(), "last");
    core.reset();
}

}  // namespace
}  // namespace coord
