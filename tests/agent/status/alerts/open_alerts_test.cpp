#include "agent/status/alerts/open_alerts.hpp"

#include <gtest/gtest.h>

namespace agent::alerts {
namespace {

using overview::Level;
using overview::Line;
using overview::Subject;
using News = std::vector<std::string>;

Line ill_service(const std::string& name, Level level, const std::string& instance = "1") {
    return {.name = name,
            .level = level,
            .instance = instance,
            .host = "host1",
            .finding = bulletins::FindingKind::hung};
}
Line missed_service(const std::string& name) { return {.name = name, .level = Level::down}; }

class OpenAlertsTest : public testing::Test {
protected:
    // Reviews once a second. Returns what a person is told: "+id" for a beginning, "-id" for an end.
    News pass(int seconds) {
        News news;
        for (int i = 0; i < seconds; ++i) {
            at.now += std::chrono::seconds(1);
            at.now_ms += 1000;
            open.review(seen, std::chrono::seconds(30), at);
            while (is_delivered && !open.untold().empty()) {
                last = open.untold().front();
                news.push_back((last.ended_ms == 0 ? "+" : "-") + last.id);
                open.told(last);
            }
        }
        return news;
    }
    void change_master(const std::vector<bulletins::Finding>& findings = {}) {
        bulletins::Bulletins read;
        const auto written = encode(bulletins::AlertsBulletin{.alerts = open.all()});
        ASSERT_EQ(take(bulletins::alerts_part, written, read), "");
        ASSERT_EQ(read.alerts.alerts.size(), open.all().size());
        open = OpenAlerts(read.alerts.alerts, findings, seen, at);
    }
    void miss(int first, int count) {
        for (int i = first; i < first + count; ++i)
            seen.wrong.push_back(missed_service("s" + std::to_string(i)));
    }

    overview::Overview seen;
    Moment at{{}, 1'000'000};
    OpenAlerts open{{}, {}, seen, at};
    bool is_delivered = true;
    bulletins::Alert last;
};

TEST_F(OpenAlertsTest, what_still_serves_must_last) {
    seen.wrong = {ill_service("web", Level::trouble)};
    EXPECT_EQ(pass(30), News{});
    seen.wrong.clear();
    EXPECT_EQ(pass(5), News{});

    seen.wrong = {ill_service("web", Level::trouble)};
    EXPECT_EQ(pass(30), News{});
    EXPECT_EQ(pass(1), News{"+web/1@host1"});
    EXPECT_EQ(last.kind, "hung");
    seen.wrong = {ill_service("web", Level::few, "2")};
    EXPECT_EQ(pass(100), News{});
    seen.wrong.clear();
    EXPECT_EQ(pass(5), News{"-web/1@host1"});
    EXPECT_TRUE(open.all().empty());
}

TEST_F(OpenAlertsTest, a_service_that_goes_down_is_told_at_once_though_it_was_ill_before) {
    seen.wrong = {ill_service("web", Level::trouble)};
    pass(31);

    seen.wrong = {ill_service("web", Level::down)};
    EXPECT_EQ(pass(2), News{"+web/1@host1 #2"});
    EXPECT_TRUE(last.is_down);
    seen.wrong = {ill_service("web", Level::trouble)};
    EXPECT_EQ(pass(60), News{"-web/1@host1 #2"});
}

TEST_F(OpenAlertsTest, an_unreachable_host_has_one_alert_whatever_its_clients_miss) {
    const auto unreached = [](Subject subject, const std::string& name) {
        return Line{.subject = subject,
                    .name = name,
                    .host = "host7",
                    .problem = is_not_reached,
                    .about = "host7"};
    };
    seen.wrong = {unreached(Subject::service, "web"), unreached(Subject::service, "db")};
    EXPECT_EQ(pass(40).size(), 1U);

    seen.wrong = {unreached(Subject::host, "host1")};
    change_master();
    EXPECT_EQ(pass(100), News{});
    seen.wrong.clear();
    EXPECT_EQ(pass(20).size(), 1U);
}

TEST_F(OpenAlertsTest, flapping_is_told_once_for_a_service_however_often_it_goes_down) {
    seen.wrong = {{.name = "web", .host = "host1", .problem = is_flapping, .about = "web-1"},
                  {.name = "web", .host = "host2", .problem = is_flapping, .about = "web-2"}};
    std::size_t told = 0;
    for (int i = 0; i < 8; ++i) {
        seen.wrong[0].level = Level::down;
        told += pass(3).size();
        seen.wrong[0].level = Level::trouble;
        told += pass(60).size();
    }
    EXPECT_EQ(told, 1U);
    EXPECT_EQ(last.kind, is_flapping);

    seen.wrong.clear();
    EXPECT_EQ(pass(20), News{"-service web: flapping"});
}

TEST_F(OpenAlertsTest, notices_and_planned_work_are_silent) {
    seen.notices = {missed_service("a")};
    seen.soon = {missed_service("b")};
    seen.on_purpose = {missed_service("c")};
    EXPECT_EQ(pass(100), News{});

    seen.wrong = std::exchange(seen.on_purpose, {});
    EXPECT_EQ(pass(8), News{}) << "its checks need a moment";
    EXPECT_EQ(pass(4), News{"+service c"});
    EXPECT_EQ(last.kind, "missing");
}

TEST_F(OpenAlertsTest, a_start_that_has_failed_is_told_at_once) {
    seen.on_purpose = {ill_service("web", Level::down)};
    EXPECT_EQ(pass(3), News{});

    seen.wrong = std::exchange(seen.on_purpose, {});
    seen.wrong[0].has_failed_start = true;
    EXPECT_EQ(pass(2), News{"+web/1@host1"});
}

TEST_F(OpenAlertsTest, a_start_that_takes_long_is_not_urgent) {
    seen.wrong = {ill_service("web", Level::down)};
    seen.wrong[0].is_under_way = true;
    EXPECT_EQ(pass(30), News{});
    EXPECT_EQ(pass(1).size(), 1U);
}

TEST_F(OpenAlertsTest, a_service_that_starts_and_fails_in_a_loop_has_one_alert) {
    auto starting = ill_service("web", Level::off);
    starting.is_under_way = true;
    std::size_t told = 0;
    for (int i = 0; i < 50; ++i) {
        seen.on_purpose.clear();
        seen.wrong = {ill_service("web", Level::trouble)};
        told += pass(4).size();
        seen.wrong.clear();
        seen.on_purpose = {starting};
        told += pass(10).size();
    }
    EXPECT_EQ(told, 1U);
}

TEST_F(OpenAlertsTest, each_problem_of_a_host_has_its_alert_also_over_a_restart_of_its_agent) {
    const auto sink = [](const std::string& name, const std::string& why) {
        return Line{.subject = Subject::host,
                    .name = "host1",
                    .host = "host1",
                    .why = why,
                    .problem = "sink_failing",
                    .about = name};
    };
    seen.wrong = {sink("a", "refused"), sink("b", "refused")};
    EXPECT_EQ(pass(31).size(), 2U);
    EXPECT_EQ(last.kind, "sink_failing");

    seen.wrong.clear();
    EXPECT_EQ(pass(11), News{});
    seen.wrong = {sink("a", "timed out")};
    EXPECT_EQ(pass(60), News{"-host host1: sink_failing b"});
}

TEST_F(OpenAlertsTest, a_problem_of_the_master_keeps_its_alert_over_its_restart) {
    const Line sink{.name = "web", .host = "host1", .problem = "sink_failing"};
    seen.wrong = {sink};
    EXPECT_EQ(pass(31).size(), 1U);

    seen.wrong.clear();
    change_master();
    EXPECT_EQ(pass(11), News{});
    seen.wrong = {sink};
    EXPECT_EQ(pass(60), News{});
}

TEST_F(OpenAlertsTest, a_silent_source_keeps_its_alert_until_a_restarted_agent_can_know_of_it) {
    const Line away{
        .subject = Subject::host, .name = "host1", .host = "host1", .problem = "kubernetes_away"};
    seen.wrong = {away};
    EXPECT_EQ(pass(31).size(), 1U);

    seen.wrong.clear();
    EXPECT_EQ(pass(30), News{});
    seen.wrong = {away};
    EXPECT_EQ(pass(60), News{});

    seen.wrong.clear();
    change_master();
    EXPECT_EQ(pass(30), News{});
    EXPECT_EQ(pass(15).size(), 1U);
}

TEST_F(OpenAlertsTest, the_next_master_tells_only_the_end) {
    seen.wrong = {missed_service("a"), missed_service("b")};
    EXPECT_EQ(pass(2).size(), 2U);

    seen.wrong.pop_back();
    change_master();
    EXPECT_EQ(pass(60), News{"-service b"});
    seen.wrong.clear();
    EXPECT_EQ(pass(5), News{"-service a"});
}

TEST_F(OpenAlertsTest, goes_on_with_what_a_master_of_the_release_before_has_told) {
    seen.wrong = {ill_service("web", Level::down)};
    change_master({{.id = "web/1@host1", .service = "web", .told = 3},
                   {.id = "db/1@host1", .service = "db", .told = 3, .ended_ms = 5},
                   {.id = "api/1@host1", .service = "api"}});

    EXPECT_EQ(pass(60), News{"-db/1@host1"});
    seen.wrong.clear();
    EXPECT_EQ(pass(5), News{"-web/1@host1"});
}

TEST_F(OpenAlertsTest, ten_thousand_missed_services_are_one_alert_that_hides_no_later_one) {
    miss(0, 10'000);
    EXPECT_EQ(pass(2), News{"+services: down"});
    EXPECT_EQ(last.hosts, 10'000U);
    change_master();
    EXPECT_EQ(pass(3), News{});

    seen.wrong.push_back(missed_service("billing"));
    EXPECT_EQ(pass(2), News{"+service billing"});
    seen.wrong = {missed_service("billing")};
    EXPECT_EQ(pass(3), News{"-services: down"});
}

TEST_F(OpenAlertsTest, problems_that_come_one_by_one_are_few_alerts) {
    std::size_t told = 0;
    for (int i = 0; i < 55; ++i) {
        miss(i, 1);
        told += pass(1).size();
    }
    EXPECT_EQ(told, OpenAlerts::alike_max + 1);
}

TEST_F(OpenAlertsTest, a_beginning_is_told_before_its_end_however_late) {
    is_delivered = false;
    seen.wrong = {missed_service("a")};
    pass(5);
    seen.wrong.clear();
    pass(60);

    is_delivered = true;
    EXPECT_EQ(pass(1), (News{"+service a", "-service a"}));
}

}  // namespace
}  // namespace agent::alerts
