#include "agent/discovery/checks/flap_book.hpp"

#include "agent/base/model/check.hpp"
#include "agent/base/model/problem.hpp"
#include "agent/base/model/service.hpp"
#include "agent/discovery/catalog/instance_view.hpp"
#include "agent/discovery/gate/unreached.hpp"
#include "tests/support/publications.hpp"

#include <gtest/gtest.h>

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <set>
#include <string>
#include <vector>

namespace agent::checks {
namespace {

class FlapBookTest : public testing::Test {
protected:
    void pass(int seconds) {
        now += std::chrono::seconds(seconds);
        book.pass_time(now);
    }
    void fail(int times, int seconds_apart = 12) {
        for (int i = 0; i < times; ++i) {
            pass(seconds_apart);
            book.note(failure, now);
            pass(0);
        }
    }
    [[nodiscard]] const FlapBook::Series& series() const { return book.all().at(failure.id); }
    [[nodiscard]] bool flaps() const { return !book.all().empty() && !series().text.empty(); }
    [[nodiscard]] bool is_out() const { return now < series().out_until; }

    FlapBook book{std::chrono::minutes(3)};
    FlapBook::Time now{std::chrono::hours(1)};
    FlapBook::Failure failure{.id = "web-1", .service = "web", .why = "exit code 47"};
};

TEST_F(FlapBookTest, an_outage_that_takes_a_role_first_counts_once_and_a_role_keeps_nothing_out) {
    for (const bool is_of_role : {true, false, true, false}) {
        failure.is_of_role = is_of_role;
        fail(1);
    }
    EXPECT_FALSE(flaps());

    failure.is_of_role = true;
    fail(1);

    EXPECT_TRUE(flaps());
    EXPECT_FALSE(is_out());
}

TEST_F(FlapBookTest, tells_from_the_third_failure_with_the_count_until_it_is_calm) {
    book = FlapBook(std::chrono::seconds(0));
    fail(2);
    EXPECT_FALSE(flaps());

    fail(6);
    EXPECT_NE(series().text.find("8 failures"), std::string::npos) << series().text;
    EXPECT_NE(series().text.find("exit code 47"), std::string::npos);
    EXPECT_FALSE(is_out());

    pass(119);
    EXPECT_TRUE(flaps());
    pass(1);
    EXPECT_TRUE(book.all().empty());
}

TEST_F(FlapBookTest, rare_failures_are_no_flapping) {
    fail(10, 120);

    EXPECT_FALSE(flaps());
}

TEST_F(FlapBookTest, a_text_changes_every_ten_seconds_at_most_and_gets_the_last_count) {
    std::set<std::string> texts;
    fail(3, 1);
    for (int i = 0; i < 29; ++i) {
        fail(1, 1);
        texts.insert(series().text);
    }
    EXPECT_EQ(texts.size(), 3U);

    pass(10);
    EXPECT_NE(series().text.find("32 failures"), std::string::npos) << series().text;
}

TEST_F(FlapBookTest, a_cause_that_is_learned_later_comes_with_the_next_text_and_is_no_failure) {
    fail(3);

    failure.did_serve = false;
    auto crash = failure;
    crash.why = "signal 9";
    crash.is_crash = true;
    book.note(crash, now);
    book.note(failure, now);
    pass(9);
    EXPECT_TRUE(series().text.ends_with("exit code 47"));
    pass(1);
    EXPECT_TRUE(series().text.ends_with("signal 9"));

    failure.is_end = true;
    fail(1);
    EXPECT_TRUE(series().text.ends_with("exit code 47"));
    EXPECT_EQ(series().count, 3U);
}

TEST_F(FlapBookTest, the_time_out_grows_to_its_limit_also_if_it_fails_only_when_it_is_back) {
    std::vector<std::int64_t> times;
    fail(3);
    for (int i = 0; i < 5; ++i) {
        EXPECT_TRUE(is_out());
        times.push_back(series().time_out.count() / 1000);
        pass(static_cast<int>(times.back()));
        EXPECT_FALSE(is_out());
        fail(1, 100);
    }

    EXPECT_EQ(times, (std::vector<std::int64_t>{30, 60, 120, 180, 180}));
}

TEST_F(FlapBookTest, a_program_that_reports_its_failures_is_told_but_never_kept_out) {
    failure.is_reported = true;
    fail(100, 0);

    EXPECT_TRUE(flaps());
    EXPECT_FALSE(is_out());
}

TEST_F(FlapBookTest, an_outage_counts_once_and_so_does_a_program_that_has_never_served) {
    fail(1);
    failure.did_serve = false;
    fail(1);
    failure.is_end = true;
    fail(1);
    EXPECT_EQ(series().count, 1U);

    ++failure.registered_ms;
    fail(1);
    EXPECT_EQ(series().count, 2U);
}

TEST_F(FlapBookTest, another_service_with_the_same_id_begins_anew) {
    fail(3);
    failure.service = "api";
    fail(1);

    EXPECT_FALSE(flaps());
    EXPECT_FALSE(is_out());
}

TEST_F(FlapBookTest, has_a_limit) {
    for (std::size_t i = 0; i <= FlapBook::series_max; ++i)
        book.note({.id = std::to_string(i)}, now);

    EXPECT_EQ(book.all().size(), FlapBook::series_max);
}

TEST(HasStandIn, only_a_steady_passing_instance_with_all_tags_is_one) {
    const auto here = support::make_node("host1", "10.0.0.1");
    const auto there = support::make_node("host2", "10.0.0.2");
    NodeRecord record;
    record.problems = {{.name = is_flapping, .about = "db-2"}};
    const auto unsteady = support::make_node("host2", "10.0.0.2", record);
    InstanceRecord own;
    own.node = "host1";
    own.service.id = "db-1";
    gate::UnreachedByClient unreached;
    const auto stands_in = [&](const support::Instance& other) {
        return has_stand_in(*support::make_service("db", {{.node = here}, other}), own, unreached);
    };

    EXPECT_TRUE(stands_in({.node = there}));
    EXPECT_FALSE(stands_in({.node = unsteady}));
    EXPECT_FALSE(stands_in({.node = there, .health = Health::warning}));
    EXPECT_FALSE(stands_in({.node = there, .draining = true}));
    EXPECT_FALSE(stands_in({.node = there, .hold = catalog::Hold::many}));
    record.problems = {{.name = is_flapping}};
    EXPECT_FALSE(stands_in({.node = support::make_node("host2", "10.0.0.2", record)}));
    unreached["client"] = {{"host2", "DB"}};
    EXPECT_FALSE(stands_in({.node = there}));
    unreached["client"] = {{"host2", "web"}, {"host3", ""}};
    EXPECT_TRUE(stands_in({.node = there}));
    own.service.tags = {"primary"};
    EXPECT_FALSE(stands_in({.node = there, .tags = {"replica"}}));
    EXPECT_TRUE(stands_in({.node = there, .tags = {"Primary", "v2"}}));
}

}  // namespace
}  // namespace agent::checks
