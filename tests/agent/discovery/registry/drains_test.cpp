#include "agent/discovery/registry/drains.hpp"

#include "agent/discovery/registry/recent_drains.hpp"
#include "tests/support/deadline_master.hpp"
#include "tests/support/running_agent.hpp"

#include <gtest/gtest.h>

#include <algorithm>
#include <cstddef>

namespace agent::registry {
namespace {

using coord::run_task;
using coord::run_until;

constexpr std::int64_t day_ms = 86'400'000;

TimedDrain lasting(std::int64_t ms) {
    return {Drain{.reason = "", .until_ms = 1'769'000'000'000 + ms}, {ms}};
}

// The parameter: how far the master's clock is ahead of the clock of whoever drains.
class DrainsTest : public testing::TestWithParam<std::int64_t> {
protected:
    DrainsTest() {
        master.booted_ms += GetParam();
        master.keeper.begin();
        client_.start();
        drains_.start();
        EXPECT_TRUE(run_until(io_, [this] { return told_.size() == 1; }));
    }
    ~DrainsTest() override {
        master.keeper.stop();
        drains_.stop();
        client_.abandon();
    }
    static coord::ClientOptions options_of(const coord::RunningCore& core) {
        coord::ClientOptions options;
        options.connect = address_of(core);
        return options;
    }
    Verdict set(const std::string& id, std::optional<TimedDrain> drain) {
        return run_task(io_, drains_.set({"host1", id}, std::move(drain)));
    }

    // Drains so many services that the list is long.
    void make_long(const std::string& node) {
        Drained drained;
        for (int i = 0; i < 200; ++i) drained.set("old-" + std::to_string(i), Drain{"test"});
        const auto path = drained_path(node);
        EXPECT_TRUE(run_task(io_, client_.ensure_path(std::string(drained_root))));
        EXPECT_TRUE(
            run_task(io_, client_.create(path, encode(drained), coord::CreateMode::persistent)));
        EXPECT_TRUE(run_until(io_, [&] { return drains_.has(node); }));
    }
    std::string content(const std::string& path) {
        const auto found = run_task(io_, client_.get_data(path));
        return found ? found->data : "";
    }
    // What agents of release 0.2.0 see.
    Drained list(const std::string& node) {
        return decode_drained(content(drained_path(node))).value.value();
    }

    coord::RunningCore running_core{quick_core()};
    boost::asio::io_context io_;
    // NOLINTNEXTLINE(readability-identifier-naming): it is named like the older members
    coord::Client client_{io_, options_of(running_core)};
    std::vector<Drained> told_;
    DeadlineMaster master{client_};
    Drains drains_{client_,
                   "host1",
                   &master.keeper,
                   [this] { return master.boot_time(); },
                   [this](const auto& drained, const auto*) { told_.push_back(drained); }};
};

TEST_P(DrainsTest, tell_of_their_own_host_before_a_change_completes) {
    EXPECT_EQ(told_.back(), Drained{});

    ASSERT_FALSE(set("web", Drain{"disk"}));
    EXPECT_EQ(told_.back().find("web"), Drain{"disk"});
    ASSERT_FALSE(run_task(io_, drains_.set({"host2", ""}, Drain{})));
    EXPECT_EQ(told_.size(), 2U);

    ASSERT_FALSE(set("web", {}));
    EXPECT_EQ(told_.back(), Drained{});
    EXPECT_FALSE(drains_.has("host1"));
    EXPECT_TRUE(drains_.has("host2"));
}

TEST_P(DrainsTest, end_by_themselves) {
    ASSERT_FALSE(set("", lasting(day_ms / 24)));
    ASSERT_FALSE(set("db", lasting(50)));
    ASSERT_FALSE(set("web", Drain{}));
    EXPECT_TRUE(run_until(io_, [this] { return !told_.back().find("db"); }));
    EXPECT_TRUE(told_.back().host) << "it has an hour left";

    ASSERT_FALSE(set("", lasting(100)));

    EXPECT_TRUE(run_until(io_, [this] { return !told_.back().host; }));
    EXPECT_TRUE(told_.back().find("web"));
}

TEST_P(DrainsTest, of_an_earlier_release_end_at_their_time_of_day) {
    ASSERT_FALSE(set("web", Drain{.reason = "", .until_ms = master.now_ms() + day_ms / 24}));
    ASSERT_FALSE(set("db", Drain{.reason = "", .until_ms = master.now_ms() + 50}));

    EXPECT_TRUE(run_until(io_, [this] { return !told_.back().find("db"); }));
    EXPECT_TRUE(told_.back().find("web"));
}

TEST_P(DrainsTest, end_only_while_there_is_a_master) {
    master.keeper.end();
    ASSERT_FALSE(set("db", lasting(1)));
    master.skipped += std::chrono::hours(1);
    ASSERT_FALSE(set("web", lasting(day_ms / 48)));
    EXPECT_TRUE(list("host1").find("db"));

    master.keeper.begin();

    EXPECT_TRUE(run_until(io_, [this] { return !told_.back().find("db"); }));
    EXPECT_TRUE(told_.back().find("web"));
}

TEST_P(DrainsTest, end_also_on_hosts_without_an_agent) {
    ASSERT_FALSE(run_task(io_, drains_.set({"router", "db"}, lasting(50))));
    ASSERT_FALSE(run_task(io_, drains_.set({"router", "web"}, Drain{})));
    ASSERT_FALSE(run_task(io_, drains_.set({"switch", ""}, lasting(60))));
    EXPECT_TRUE(run_until(io_, [this] { return drains_.has("switch"); }));

    EXPECT_TRUE(run_until(io_, [this] { return !drains_.has("switch"); }));
    const auto left = run_task(io_, client_.get_data(drained_path("router")));
    const auto drained = decode_drained(left.value().data).value.value();
    EXPECT_FALSE(drained.find("db"));
    EXPECT_TRUE(drained.find("web"));
}

TEST_P(DrainsTest, stay_when_somebody_writes_nonsense_and_replace_it) {
    ASSERT_FALSE(set("web", Drain{"disk"}));

    ASSERT_TRUE(run_task(io_, client_.set_data(drained_path("host1"), "nonsense")));
    EXPECT_TRUE(run_until(io_, [this] { return drains_.metrics().front().value == 1; }));
    EXPECT_EQ(told_.back().find("web"), Drain{"disk"});

    ASSERT_FALSE(set("db", Drain{}));
    EXPECT_TRUE(told_.back().find("db"));
}

TEST_P(DrainsTest, stay_when_a_malformed_list_mentions_an_end) {
    const std::string malformed = R"({"host":{"until":7})";
    ASSERT_FALSE(set("web", Drain{"disk"}));
    ASSERT_TRUE(run_task(io_, client_.set_data(drained_path("host1"), malformed)));

    ASSERT_FALSE(run_task(io_, drains_.set({"switch", ""}, lasting(1))));
    EXPECT_TRUE(run_until(io_, [this] { return content(drained_path("switch")).empty(); }));

    EXPECT_EQ(content(drained_path("host1")), malformed);
}

TEST_P(DrainsTest, are_written_beside_a_long_list_and_then_into_it) {
    make_long("host1");
    const auto before = content(drained_path("host1"));

    ASSERT_FALSE(set("web", Drain{"disk"}));
    const auto first = static_cast<std::ptrdiff_t>(told_.size()) - 1;
    ASSERT_FALSE(set("old-7", {}));

    EXPECT_EQ(told_.back().find("web"), Drain{"disk"});
    EXPECT_FALSE(told_.back().find("old-7"));
    EXPECT_EQ(content(drained_path("host1")), before);
    EXPECT_TRUE(run_until(io_, [this] { return list("host1").find("web").has_value(); }));
    const auto listed = list("host1");
    EXPECT_EQ(listed, told_.back());
    EXPECT_EQ(content(recent_path(drained_path("host1"))), "");
    EXPECT_TRUE(std::all_of(told_.begin() + first, told_.end(), [](const auto& drained) {
        return drained.find("web").has_value();
    })) << "it was out of service all the time";
}

TEST_P(DrainsTest, end_by_themselves_beside_a_long_list) {
    make_long("host1");
    ASSERT_FALSE(set("web", lasting(50)));
    ASSERT_FALSE(set("db", lasting(day_ms)));

    EXPECT_TRUE(run_until(io_, [this] { return list("host1").services.size() == 201; }));
    EXPECT_TRUE(run_until(io_, [this] { return !told_.back().find("web"); }));
    EXPECT_TRUE(told_.back().find("db"));
    EXPECT_TRUE(list("host1").find("db"));
}

TEST_P(DrainsTest, are_found_beside_the_list_of_an_agent_that_died) {
    make_long("router");
    const auto path = drained_path("router");
    const auto lines = encode_recent("web", Drain{}) + "\n" + encode_recent("old-7", {}) + "\n";
    ASSERT_TRUE(
        run_task(io_, client_.create(recent_path(path), lines, coord::CreateMode::persistent)));

    EXPECT_TRUE(run_until(io_, [&] { return content(recent_path(path)).empty(); }));

    EXPECT_TRUE(list("router").find("web"));
    EXPECT_FALSE(list("router").find("old-7"));
    EXPECT_EQ(list("router").services.size(), 200U);
}

TEST_P(DrainsTest, are_changed_by_other_agents_while_the_newest_are_beside_the_list) {
    Drains elsewhere(
        client_,
        "host2",
        nullptr,
        [this] { return master.boot_time(); },
        [](const auto&, const auto*) {});
    elsewhere.start();
    make_long("host1");

    ASSERT_FALSE(set("web", Drain{}));
    ASSERT_FALSE(run_task(io_, elsewhere.set({"host1", "web"}, {})));
    ASSERT_FALSE(run_task(io_, elsewhere.set({"host1", "db"}, Drain{})));
    EXPECT_TRUE(run_until(io_, [this] { return told_.back().find("db").has_value(); }));
    EXPECT_FALSE(told_.back().find("web"));

    ASSERT_FALSE(set("db", {}));
    EXPECT_FALSE(told_.back().find("db"));
    elsewhere.stop();
}

TEST_P(DrainsTest, are_all_in_the_list_when_the_agent_has_stopped) {
    make_long("host1");
    ASSERT_FALSE(set("web", Drain{}));

    run_task(io_, drains_.finish(coord::test_patience));

    EXPECT_TRUE(list("host1").find("web"));
}

TEST_P(DrainsTest, are_refused_without_the_core) {
    running_core.stop();
    ASSERT_TRUE(
        run_until(io_, [this] { return client_.state() != coord::SessionState::connected; }));

    EXPECT_EQ(set("web", Drain{})->kind, Rejection::Kind::unavailable);
}

INSTANTIATE_TEST_SUITE_P(Clocks, DrainsTest, testing::Values(0, day_ms, -day_ms));

}  // namespace
}  // namespace agent::registry
