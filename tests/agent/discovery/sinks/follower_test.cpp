#include "agent/discovery/sinks/follower.hpp"

#include "tests/support/publications.hpp"
#include "tests/support/random_service.hpp"
#include "tests/support/run_until.hpp"
#include "tests/support/sink_configs.hpp"

#include <gtest/gtest.h>

namespace {

using agent::CatalogIndex;
using agent::sinks::DesiredSet;
using agent::sinks::Outcome;

struct Applied {
    std::vector<DesiredSet> sets;
    coord::Fallible result;  // of further attempts
    std::set<std::string> busy;
};

// Remembers the sets, and fails as it is told.
class RememberingSink : public agent::sinks::Sink {
public:
    explicit RememberingSink(Applied& applied) : applied_(applied) {}
    coord::Task<agent::Parsed<std::string>> render(DesiredSet set) override {
        co_return agent::Parsed<std::string>{std::to_string(set.at(0)->instances.size()), {}};
    }
    coord::Task<Outcome> apply(DesiredSet set) override {
        applied_.sets.push_back(std::move(set));
        co_return Outcome{.result = applied_.result, .busy = applied_.busy};
    }

private:
    Applied& applied_;
};

class FollowerTest : public testing::Test {
protected:
    FollowerTest() { follower_->start(); }
    ~FollowerTest() override {
        follower_->stop();
        io_.run();
    }

    void publish(std::uint64_t index,
                 const std::string& service,
                 std::size_t count,
                 bool draining = false) {
        auto step = support::publication(index);
        const std::vector<support::Instance> instances(count,
                                                       {.node = host_, .draining = draining});
        step.services = {{.after = support::make_service(service, instances)}};
        follower_->take(published_.complete(std::move(step)));
    }
    [[nodiscard]] bool until(auto done) { return coord::run_until(io_, done); }
    agent::sinks::SinkOptions options() {
        auto options = support::sink_options();
        options.report = [this](const auto&, auto report) { report_ = std::move(report); };
        return options;
    }

    std::shared_ptr<const agent::catalog::NodeView> host_ = support::make_node("host1", "10.0.0.1");
    support::LastPublished published_;
    boost::asio::io_context io_;
    coord::MetricSet metrics_;
    Applied applied_;
    agent::sinks::SinkReport report_;
    std::shared_ptr<agent::sinks::Follower> follower_ =
        std::make_shared<agent::sinks::Follower>(io_,
                                                 support::make_sink("edge", {"web", "api-*"}),
                                                 std::make_unique<RememberingSink>(applied_),
                                                 options(),
                                                 metrics_);
};

TEST_F(FollowerTest, nothing_is_written_before_the_catalog_is_known) {
    auto saved = support::publication(3);
    saved.connected = false;
    saved.services = {{.after = support::make_service("web", {{.node = host_}})}};
    follower_->take(saved);
    io_.poll();
    EXPECT_TRUE(applied_.sets.empty());

    publish(5, "other", 1);

    ASSERT_TRUE(until([&] { return follower_->status().live == CatalogIndex{5}; }));
    EXPECT_EQ(applied_.sets.at(0).at(0)->instances.size(), 1U);
    EXPECT_EQ(follower_->status().live_since_ms, 7);
}

TEST_F(FollowerTest, a_failure_is_a_problem_until_an_attempt_succeeds) {
    applied_.result = coord::failure("no way");
    publish(1, "web", 1);
    ASSERT_TRUE(until([&] { return !follower_->problems().empty(); }));
    EXPECT_EQ(follower_->problems().front().name, agent::sink_fails);

    applied_.result = {};
    follower_->retry();

    EXPECT_TRUE(until([&] { return follower_->problems().empty(); }));
}

TEST_F(FollowerTest, a_target_that_lacks_a_change_for_long_is_a_problem) {
    auto impatient = options();
    impatient.behind_max = std::chrono::hours(-1);
    agent::sinks::Follower idle(io_,
                                support::make_sink("idle", {"web"}),
                                std::make_unique<RememberingSink>(applied_),
                                impatient,
                                metrics_);
    EXPECT_TRUE(idle.problems().empty());

    idle.take(support::publication(1));

    EXPECT_EQ(idle.problems().at(0).service, "web");
}

TEST_F(FollowerTest, only_changes_of_what_it_follows_count) {
    publish(1, "web", 1);
    ASSERT_TRUE(until([&] { return follower_->status().live == CatalogIndex{1}; }));

    publish(2, "other", 1);
    publish(3, "web", 1);
    EXPECT_EQ(follower_->status().wanted, CatalogIndex{1});
    publish(4, "api-1", 2);

    ASSERT_TRUE(until([&] { return follower_->status().live == CatalogIndex{4}; }));
    EXPECT_EQ(applied_.sets.size(), 2U);
    EXPECT_EQ(applied_.sets.back().size(), 2U);
}

TEST_F(FollowerTest, names_lead_to_services_in_any_spelling) {
    publish(1, "Web", 1);
    ASSERT_TRUE(until([&] { return !applied_.sets.empty(); }));
    EXPECT_EQ(applied_.sets.back().at(0)->name, "web") << "the target's files have this one";
    EXPECT_EQ(applied_.sets.back().at(0)->instances.size(), 1U);

    publish(2, "WEB", 2);
    publish(3, "API-1", 1);
    ASSERT_TRUE(until([&] { return follower_->status().live == CatalogIndex{3}; }));
    ASSERT_EQ(applied_.sets.back().size(), 2U);
    EXPECT_EQ(applied_.sets.back().at(0)->name, "API-1");
    EXPECT_EQ(applied_.sets.back().at(1)->instances.size(), 3U);
    EXPECT_TRUE(follower_->status().unknown.empty());
}

TEST_F(FollowerTest, another_spelling_does_not_rename_a_service) {
    publish(1, "api-a", 1);
    publish(2, "API-b", 1);
    publish(3, "API-a", 1);
    publish(4, "api-b", 1);
    ASSERT_TRUE(until([&] { return follower_->status().live == CatalogIndex{4}; }));

    EXPECT_EQ(applied_.sets.back().at(0)->name, "api-a");
    EXPECT_EQ(applied_.sets.back().at(0)->instances.size(), 2U);
    EXPECT_EQ(applied_.sets.back().at(1)->name, "API-b");
}

TEST_F(FollowerTest, the_oldest_spelling_names_a_service_after_a_start) {
    auto step = support::publication(1);
    for (const auto* name : {"API-a", "Api-a", "api-a"}) {
        auto view = *support::make_service(name, {{.node = host_}});
        support::change_record(support::edit(view)->at(0), [](auto& record) {
            record.registered_ms = record.service.name == "Api-a" ? 1 : 2;
        });
        step.services.push_back({.after = std::make_shared<const decltype(view)>(view)});
    }
    follower_->take(step);
    ASSERT_TRUE(until([&] { return !applied_.sets.empty(); }));

    EXPECT_EQ(applied_.sets.back().at(0)->name, "Api-a");
}

TEST_F(FollowerTest, a_service_that_is_not_registered_is_there_without_instances) {
    publish(1, "other", 1);

    ASSERT_TRUE(until([&] { return !applied_.sets.empty(); }));
    EXPECT_EQ(applied_.sets.at(0).at(0)->name, "web");
    EXPECT_EQ(follower_->status().unknown, (std::vector<std::string>{"web", "api-*"}));
}

TEST_F(FollowerTest, what_is_not_well_is_noted_though_the_target_has_the_newest_change) {
    publish(1, "web", 1);
    ASSERT_TRUE(until([&] { return follower_->status().live == CatalogIndex{1}; }));
    EXPECT_EQ(follower_->status().note, "");

    publish(2, "web", 1, true);
    const auto note = follower_->status().note;
    EXPECT_NE(note.find("web"), std::string::npos) << note;

    auto lost = support::publication(3);
    lost.connected = false;
    follower_->take(lost);
    EXPECT_TRUE(follower_->status().note.starts_with(note + "; ")) << follower_->status().note;
    EXPECT_FALSE(follower_->status().is_confirmed);
}

TEST_F(FollowerTest, a_failure_is_told_until_a_further_attempt_succeeds) {
    applied_.result = coord::failure("no");
    publish(1, "web", 1);
    ASSERT_TRUE(until([&] { return follower_->status().error == "no"; }));
    EXPECT_EQ(follower_->status().live, CatalogIndex{0});
    EXPECT_GT(follower_->status().next_try_ms, 7);

    applied_.result = {};
    follower_->retry();

    ASSERT_TRUE(until([&] { return follower_->status().live == CatalogIndex{1}; }));
    EXPECT_EQ(follower_->status().error, "");
}

TEST_F(FollowerTest, an_instance_that_drains_is_released_once_it_has_no_sessions) {
    EXPECT_EQ(report_.services, (std::vector<std::string>{"web", "api-*"}));
    applied_.busy = {"web-2@host1"};
    publish(1, "web", 2, true);
    ASSERT_TRUE(until([&] { return report_.released == std::set<std::string>{"web-1@host1"}; }));

    applied_.busy.clear();
    follower_->retry();
    ASSERT_TRUE(until([&] { return report_.released.size() == 2; }));

    publish(2, "web", 2);
    EXPECT_TRUE(report_.released.empty());
}

TEST_F(FollowerTest, a_failed_attempt_releases_nothing) {
    applied_.result = coord::failure("no");
    publish(1, "web", 1, true);

    ASSERT_TRUE(until([&] { return follower_->status().error == "no"; }));
    EXPECT_TRUE(report_.released.empty());
}

TEST_F(FollowerTest, a_rendering_can_suppose_other_numbers_of_instances) {
    publish(1, "web", 1);

    EXPECT_EQ(coord::run_task(io_, follower_->render({})).value, "1");
    EXPECT_EQ(coord::run_task(io_, follower_->render({{"web", 5}})).value, "5");
    EXPECT_EQ(coord::run_task(io_, follower_->render({{"unknown", 5}})).code,
              std::errc::invalid_argument);
}

TEST_F(FollowerTest, the_target_gets_the_set_of_the_newest_view_after_random_changes) {
    support::RandomService web(6, 30);
    for (unsigned step = 0; step < 300; ++step) {
        for (unsigned i = 0; i <= step % 3; ++i) follower_->take(web.change());

        const auto wanted = agent::sinks::desire(*web.view(), follower_->config());
        ASSERT_TRUE(until([&] {
            return !applied_.sets.empty() && *applied_.sets.back().at(0) == wanted;
        })) << step;
    }
    EXPECT_LE(applied_.sets.size(), 300U);
}

TEST_F(FollowerTest, changes_that_undo_each_other_cause_no_attempt) {
    publish(1, "web", 1);
    ASSERT_TRUE(until([&] { return follower_->status().live == CatalogIndex{1}; }));

    publish(2, "web", 2);
    publish(3, "web", 1);
    io_.poll();

    EXPECT_EQ(follower_->status().wanted, CatalogIndex{1});
    EXPECT_EQ(applied_.sets.size(), 1U);
}

}  // namespace
