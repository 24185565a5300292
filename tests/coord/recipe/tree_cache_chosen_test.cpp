// A TreeCache that follows chosen children, with each kind of server.
#include "coord/proto/feed.hpp"
#include "coord/recipe/tree_cache.hpp"
#include "tests/support/faulty_link.hpp"
#include "tests/support/reported_tree.hpp"
#include "tests/support/run_until.hpp"
#include "tests/support/running_core.hpp"
#include "tests/support/seed.hpp"
#include "tests/support/zookeeper_process.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <set>

namespace coord {
namespace {

enum class ServerKind { with_feeds, without_feeds, apache };

class ChosenTest : public testing::TestWithParam<ServerKind> {
protected:
    using Names = std::set<std::string, std::less<>>;
    using Told = std::vector<std::string>;

    void SetUp() override {
        if (GetParam() != ServerKind::apache) {
            of_core.has_feeds = GetParam() == ServerKind::with_feeds;
            core.emplace(of_core);
        } else if (ZookeeperProcess::available()) {
            zookeeper.emplace();
        } else {
            GTEST_SKIP() << "needs the package zookeeper";
        }
        const auto port = core ? core->port() : zookeeper->port();
        link.emplace(io, port);
        writer = open("127.0.0.1:" + std::to_string(port) + "/chroot");
        watcher = open(link->address() + "/chroot");
        run_task(io, writer->ensure_path("/s")).value();
    }

    std::unique_ptr<Client> open(const std::string& connect) {
        ClientOptions options;
        options.connect = connect;
        options.session_timeout = std::chrono::seconds(40);
        auto opened = std::make_unique<Client>(io, options);
        opened->start();
        return opened;
    }

    void follow(const Names& children, Following following = Following::chosen_and_names) {
        auto callbacks = reported.callbacks();
        callbacks.listed = [this](std::vector<std::string> all) {
            names = {all.begin(), all.end()};
            ++listings;
        };
        callbacks.named = [this](std::string_view child, bool exists) {
            names.emplace(child);
            if (!exists) names.erase(std::string(child));
        };
        callbacks.has_read = [this](std::string_view child) {
            reported.told.push_back("read " + std::string(child));
            if (after_read) after_read(child);
        };
        cache.emplace(
            *watcher, "/s", following == Following::chosen_by_prefix ? 1 : 2, callbacks, following);
        for (const auto& child : children) cache->follow(child);
        cache->start();
        ASSERT_TRUE(run_until(io, [&] { return cache->synced(); }));
    }

    // Returns what has been reported since the last call, once the cache has all writes.
    Told told() {
        run_task(io, writer->sync("/")).value();
        run_task(io, cache->reached(writer->last_zxid(), test_patience)).value();
        return std::exchange(reported.told, {});
    }
    void create(const Told& paths) {
        for (const auto& path : paths)
            run_task(io, writer->create("/s/" + path, "", CreateMode::persistent)).value();
    }
    void set(const std::string& path) { run_task(io, writer->set_data("/s/" + path, "x")).value(); }
    void remove(const std::string& path) { run_task(io, writer->remove("/s/" + path)).value(); }
    void cut_off() {
        link->set_open(false);
        link->cut();
        ASSERT_TRUE(run_until(io, [&] { return watcher->state() != SessionState::connected; }));
    }
    [[nodiscard]] double count(std::string_view name) const {
        for (const auto& metric : watcher->metrics()) {
            if (metric.name == "roster_client_" + std::string(name) + "_total") return metric.value;
        }
        return -1;
    }

    ServerOptions of_core;
    std::optional<RunningCore> core;
    std::optional<ZookeeperProcess> zookeeper;
    boost::asio::io_context io;
    std::optional<FaultyLink> link;
    std::unique_ptr<Client> writer;
    std::unique_ptr<Client> watcher;
    ReportedTree reported;
    Names names;
    int listings = 0;
    std::function<void(std::string_view child)> after_read;
    std::optional<TreeCache> cache;
};

INSTANTIATE_TEST_SUITE_P(Apache, ChosenTest, testing::Values(ServerKind::apache));
INSTANTIATE_TEST_SUITE_P(Core,
                         ChosenTest,
                         testing::Values(ServerKind::with_feeds, ServerKind::without_feeds));

class ChosenOnCoreTest : public ChosenTest {};
INSTANTIATE_TEST_SUITE_P(Core,
                         ChosenOnCoreTest,
                         testing::Values(ServerKind::with_feeds, ServerKind::without_feeds));

class ChosenFeedTest : public ChosenTest {};
INSTANTIATE_TEST_SUITE_P(Core, ChosenFeedTest, testing::Values(ServerKind::with_feeds));

TEST_P(ChosenTest, follows_prefixes_and_reports_what_it_drops_as_removed) {
    using testing::UnorderedElementsAre;
    create({"a", "ab", "abc", "b", "ba"});
    follow({any_with_prefix("ab"), any_with_prefix("z"), "b"}, Following::chosen_by_prefix);
    EXPECT_THAT(told(),
                UnorderedElementsAre(
                    "put /s/ab", "put /s/abc", "put /s/b", "read ab/", "read z/", "read b"));

    create({"abd", "abd/deep", "ac", "bb"});
    set("ba");
    EXPECT_EQ(told(), Told{"put /s/abd"});

    cut_off();
    remove("ab");
    create({"abe", "ad"});
    link->set_open(true);
    EXPECT_THAT(told(), UnorderedElementsAre("removed /s/ab", "put /s/abe"));

    cache->follow("abc");
    EXPECT_EQ(told(), Told{"read abc"});
    cache->unfollow(any_with_prefix("ab"));
    EXPECT_EQ(told(), (Told{"removed /s/abd", "removed /s/abe"}));
    set("abc");
    set("abd");
    EXPECT_EQ(told(), Told{"put /s/abc"});
    EXPECT_EQ(cache->size(), 2U);
}

TEST_P(ChosenFeedTest, hears_nothing_of_children_with_other_prefixes) {
    follow({any_with_prefix("ab"), any_with_prefix("c")}, Following::chosen_by_prefix);
    cache->unfollow(any_with_prefix("c"));
    told();
    run_task(io, watcher->sync("/")).value();
    const auto heard = count("changes");

    create({"a", "b", "c", "ab"});

    EXPECT_EQ(told(), Told{"put /s/ab"});
    EXPECT_EQ(count("changes"), heard + 1);
}

// Servers of earlier releases refuse prefixes in the same way.
TEST_P(ChosenFeedTest, chooses_by_itself_if_the_server_refuses_to) {
    of_core.watches_per_connection_max = 2;
    watcher.reset();
    writer.reset();
    SetUp();
    create({"a1", "b1", "c1", "d1"});
    follow({any_with_prefix("a")}, Following::chosen_by_prefix);
    told();

    cache->follow(any_with_prefix("b"));
    cache->follow("c1");
    EXPECT_THAT(told(),
                testing::UnorderedElementsAre("put /s/b1", "put /s/c1", "read b/", "read c1"));
    create({"a2", "d2"});
    EXPECT_EQ(told(), Told{"put /s/a2"});
}

TEST_P(ChosenFeedTest, reads_more_names_than_one_response_has_room_for) {
    constexpr std::size_t children = 5000;
    for (std::size_t first = 0; first < children; first += 200) {
        std::vector<Op> ops;
        for (auto i = first; i < first + 200; ++i)
            ops.emplace_back(CreateOp{"/s/" + std::string(3500, 'x') + std::to_string(i), ""});
        ASSERT_EQ(run_task(io, writer->multi(ops)).value().first_error(), Errc::ok);
    }
    ASSERT_EQ(run_task(io, writer->get_children("/s")).error(), Errc::throttled_op);

    follow({}, Following::everything);
    EXPECT_EQ(cache->size(), children);
    reported = {};
    follow({any_with_prefix("x")}, Following::chosen_by_prefix);
    EXPECT_EQ(cache->size(), children);
}

TEST_P(ChosenTest, reports_all_names_and_only_the_children_that_are_chosen) {
    create({"a", "a/1", "b", "b/1", "c", "c/1"});
    follow({"a", "later"});
    EXPECT_EQ(reported.settled, 1U);
    EXPECT_EQ(names, (Names{"a", "b", "c"}));
    EXPECT_EQ(told(), (Told{"put /s/a", "put /s/a/1", "read a", "read later"}));

    set("b/1");
    create({"later", "d", "a/1/too-deep"});
    remove("c/1");
    remove("c");
    EXPECT_EQ(told(), Told{"put /s/later"});
    EXPECT_EQ(names, (Names{"a", "b", "d", "later"}));

    cache->follow("b");
    EXPECT_FALSE(cache->idle());
    EXPECT_EQ(told(), (Told{"put /s/b", "put /s/b/1", "read b"}));

    cache->unfollow("a");
    EXPECT_EQ(cache->size(), 3U);
    run_task(io, watcher->sync("/")).value();
    const auto heard = count("events") + count("changes");
    set("a/1");
    EXPECT_EQ(told(), Told{});
    EXPECT_EQ(count("events") + count("changes"), heard) << "the server has no watch for it";

    cut_off();
    set("a/1");
    remove("b/1");
    create({"later/1", "e"});
    link->set_open(true);
    EXPECT_THAT(told(), testing::UnorderedElementsAre("removed /s/b/1", "put /s/later/1"));
    EXPECT_EQ(names, (Names{"a", "b", "d", "e", "later"}));

    remove("e");
    set("b");
    EXPECT_EQ(told(), Told{"put /s/b"});
    EXPECT_EQ(names, (Names{"a", "b", "d", "later"}));
}

TEST_P(ChosenTest, equals_the_tree_after_churn_new_choices_and_broken_links) {
    Churn churn(*writer, "/s", support::seed());
    std::map<std::string, std::string> copy;
    Names chosen{"0", "1"};
    TreeCacheCallbacks callbacks;
    callbacks.put = [&](const CachedZnode& znode) { copy[znode.path] = znode.data; };
    callbacks.removed = [&](std::string_view path, Zxid) { copy.erase(std::string(path)); };
    callbacks.settled = [&](Zxid) {
        if (churn.done || churn.cut_at(4) != 0) return;
        const auto child = std::to_string(churn.cut_at(8));
        if (chosen.insert(child).second) return cache->follow(child);
        chosen.erase(child);
        cache->unfollow(child);
        std::erase_if(copy, [&](const auto& one) { return one.first.starts_with("/s/" + child); });
    };
    callbacks.listed = [&](std::vector<std::string> all) { names = {all.begin(), all.end()}; };
    callbacks.named = [&](std::string_view child, bool exists) {
        names.emplace(child);
        if (!exists) names.erase(std::string(child));
    };
    cache.emplace(*watcher, "/s", 2, callbacks, Following::chosen_and_names);
    for (const auto& child : chosen) cache->follow(child);
    cache->start();

    spawn(io, "churn", churn.run(600));
    for (int cuts = 0; cuts < 6 && !churn.done; ++cuts) {
        const auto accepted = link->accepted();
        link->cut_after(churn.cut_at(3000));
        (void)run_until(io, [&] { return churn.done || link->accepted() > accepted; });
    }
    ASSERT_TRUE(run_until(
        io, [&] { return churn.done; }, std::chrono::minutes(2)));
    told();

    std::map<std::string, std::string> truth;
    run_task(io, read(*writer, "/s", 2, truth));
    std::erase_if(truth, [&](const auto& one) { return !chosen.contains(one.first.substr(3, 1)); });
    EXPECT_EQ(copy, truth);
    const auto children = run_task(io, writer->get_children("/s")).value().names;
    EXPECT_EQ(names, Names(children.begin(), children.end()));
}

TEST_P(ChosenOnCoreTest, without_names_it_hears_nothing_of_other_children) {
    create({"a", "b"});
    follow({"a"}, Following::chosen);
    told();

    create({"c", "b/1"});
    remove("a");

    EXPECT_EQ(told(), Told{"removed /s/a"});
    EXPECT_EQ(listings, 0);
    EXPECT_EQ(count("events") + count("changes"), 1);
}

TEST_P(ChosenOnCoreTest, a_callback_may_choose_and_drop_children) {
    create({"a", "b", "c"});
    after_read = [&](std::string_view child) {
        if (child != "a") return;
        cache->unfollow("b");
        cache->follow("c");
    };

    follow({"a", "b"});

    EXPECT_EQ(told(), (Told{"put /s/a", "put /s/b", "read a", "put /s/c", "read c"}));
    EXPECT_EQ(cache->size(), 2U);
}

TEST_P(ChosenOnCoreTest, a_name_that_no_znode_can_have_does_not_exist) {
    create({"a", "a/1"});
    const std::string huge(2'000'000, 'x');

    follow({"", ".", "a", "a/1", "\x01", huge});
    cache->unfollow("a/1");

    EXPECT_EQ(told().size(), 2U + 6U);
    EXPECT_EQ(cache->size(), 2U);
}

TEST_P(ChosenOnCoreTest, is_idle_again_if_a_child_is_dropped_before_it_is_read) {
    follow({});
    cache->follow("a");
    cache->unfollow("a");

    EXPECT_EQ(told(), Told{});
    EXPECT_TRUE(run_until(io, [&] { return cache->idle(); }));
}

TEST_P(ChosenOnCoreTest, resumes_ten_thousand_children_with_few_requests_and_no_listing) {
    Names many;
    for (int i = 0; i < 10'000; ++i) many.insert("service-" + std::to_string(i));
    create({"service-7"});
    follow(many);
    told();
    cut_off();
    const auto requests = count("requests");

    set("service-7");
    link->set_open(true);

    EXPECT_EQ(told(), Told{"put /s/service-7"});
    EXPECT_LT(count("requests") - requests, 20);
    EXPECT_EQ(core->metric("roster_coord_catch_ups_total", "true"), 1);
    EXPECT_EQ(listings, 1);
}

TEST_P(ChosenOnCoreTest, makes_its_root_again_and_keeps_its_choices) {
    follow({"a"});
    told();

    run_task(io, writer->remove("/s")).value();
    ASSERT_TRUE(run_until(io, [&] { return run_task(io, writer->exists("/s")).has_value(); }));
    create({"a", "b"});

    EXPECT_EQ(told(), Told{"put /s/a"});
    EXPECT_EQ(names, (Names{"a", "b"}));
}

TEST_P(ChosenFeedTest, a_new_name_costs_one_change_and_nothing_is_read) {
    create({"a", "b"});
    follow({"a"});
    told();
    const auto requests = count("requests");

    create({"b/1", "c", "a/1"});
    ASSERT_TRUE(run_until(io, [&] { return !reported.told.empty() && cache->idle(); }));

    EXPECT_EQ(names, (Names{"a", "b", "c"}));
    EXPECT_EQ(count("changes"), 2);
    EXPECT_EQ(count("requests"), requests);
}

// During a rolling upgrade, and after a step back.
TEST_P(ChosenFeedTest, moves_between_servers_with_and_without_feeds) {
    const TemporaryDirectory directory;
    ServerOptions options;
    options.data_dir = directory.path();
    core.emplace(options);
    const auto address = [&] { return "127.0.0.1:" + std::to_string(core->port()); };
    writer = open(address());
    watcher = open(address());
    follow({"a"});
    create({"a"});
    told();

    for (const auto* child : {"1", "2", "3"}) {
        options.has_feeds = !options.has_feeds;
        core.emplace(options);
        writer->set_servers(address()).value();
        ASSERT_TRUE(run_until(io, [&] { return run_task(io, writer->sync("/")).has_value(); }));
        create({std::string("missed") + child, std::string("a/missed") + child});
        watcher->set_servers(address()).value();
        EXPECT_EQ(told(), Told{std::string("put /s/a/missed") + child});
        const auto events = count("events");
        create({std::string("a/") + child});
        EXPECT_EQ(told(), Told{std::string("put /s/a/") + child});
        EXPECT_EQ(count("events") - events, options.has_feeds ? 0 : 1);
    }
    EXPECT_EQ(names, (Names{"a", "missed1", "missed2", "missed3"}));
}

}  // namespace
}  // namespace coord
