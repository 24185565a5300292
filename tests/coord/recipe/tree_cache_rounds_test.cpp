// A server that restarts knows only what its log repeats after the newest snapshot.
#include "coord/recipe/tree_cache.hpp"
#include "tests/support/faulty_link.hpp"
#include "tests/support/reported_tree.hpp"
#include "tests/support/run_until.hpp"
#include "tests/support/running_core.hpp"
#include "tests/support/seed.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace coord {
namespace {

struct TreeCacheRestartTest : testing::Test {
    static ServerOptions server_options() {
        ServerOptions options;
        options.snapshot_log_bytes = 20'000;
        return options;
    }
    static ClientOptions client_options(std::string connect) {
        ClientOptions options;
        options.connect = std::move(connect);
        return options;
    }

    TreeCacheRestartTest() {
        writer.start();
        watcher.start();
    }

    RunningCore core{server_options()};
    boost::asio::io_context io;
    FaultyLink link{io, core.port()};
    Client writer{io, client_options("127.0.0.1:" + std::to_string(core.port()))};
    Client watcher{io, client_options(link.address())};
    ReportedTree reported;
};

TEST_F(TreeCacheRestartTest, reads_everything_if_the_server_has_forgotten_what_changed) {
    const auto write = [&](const std::string& path, const std::string& data) {
        if (run_task(io, writer.set_data(path, data))) return;
        run_task(io, writer.create(path, data, CreateMode::persistent)).value();
    };
    for (const auto* path : {"/a", "/a/same", "/a/changed", "/a/gone"}) write(path, "1");
    TreeCache cache(watcher, "/a", 1, reported.callbacks());
    cache.start();
    ASSERT_TRUE(run_until(io, [&] { return cache.synced() && cache.idle(); }));
    link.set_open(false);
    link.cut();
    ASSERT_TRUE(run_until(io, [&] { return watcher.state() != SessionState::connected; }));
    reported.told.clear();

    write("/a/changed", "2");
    run_task(io, writer.remove("/a/gone")).value();
    for (int i = 0; i < 10; ++i) write("/other", std::string(5000, 'x'));
    ASSERT_TRUE(run_until(io, [&] { return core.metric("roster_raft_snapshots_total") > 0; }));
    core.stop();
    core.start();
    link.set_open(true);
    ASSERT_TRUE(run_until(io, [&] { return cache.idle(); }));

    EXPECT_EQ(core.metric("roster_coord_catch_ups_total", "false"), 1);
    EXPECT_THAT(reported.told, testing::UnorderedElementsAre("put /a/changed", "removed /a/gone"));
}

TEST_F(TreeCacheRestartTest, equals_the_tree_however_often_its_server_restarts) {
    TreeCache cache(watcher, "/a", 2, reported.callbacks());
    cache.start();
    const auto chosen = support::seed();
    std::mt19937_64 random(chosen);
    Churn churn(writer, "/a", chosen);

    spawn(io, "churn", churn.run(2000));
    while (!churn.done) {
        if (random() % 4 == 0) {
            core.stop();
            core.start();
        }
        const auto accepted = link.accepted();
        link.cut_after(random() % 20'000);
        (void)run_until(io, [&] { return churn.done || link.accepted() > accepted; });
    }
    ASSERT_TRUE(run_task(io, writer.sync("/a")));
    ASSERT_TRUE(run_task(io, cache.reached(writer.last_zxid(), test_patience)));

    std::map<std::string, std::string> truth;
    run_task(io, read(writer, "/a", 2, truth));
    EXPECT_EQ(reported.znodes(), truth);
}

}  // namespace
}  // namespace coord
