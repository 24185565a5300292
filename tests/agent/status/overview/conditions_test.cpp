#include "agent/status/overview/conditions.hpp"

#include <gtest/gtest.h>

namespace agent::overview {
namespace {

constexpr std::int64_t now_ms = 1'798'000'000'000;
constexpr double now_s = 1'798'000'000;
constexpr double day_s = 86'400;

host::Disk disk(std::uint64_t free_percent) { return {"/var", 10'000, free_percent * 100}; }

coord::Metric metric(std::string name, double value) {
    return {coord::MetricKind::gauge, std::move(name), "", value};
}

TEST(Conditions, a_well_host_has_none) {
    EXPECT_EQ(note_conditions({.disks = {disk(50)}, .now_ms = now_ms}, {}), Conditions());
}

TEST(Conditions, names_everything_in_fixed_words) {
    const HostNotes notes{
        .disks = {disk(0), {"/", 10'000, 300}},
        .clock_ahead_ms = -90'000,
        .metrics = {metric("roster_client_tls_certificate_expiry_seconds", now_s + 3 * day_s),
                    metric("roster_backup_interval_seconds", day_s)},
        .now_ms = now_ms,
        .backup_age = std::chrono::days(3)};

    EXPECT_EQ(note_conditions(notes, {}),
              (Conditions{
                  {"backup_overdue", "it has saved no backup of the core for two intervals"},
                  {"certificate_ending", "its certificate for the core expires on 2026-12-26"},
                  {"clock_wrong", "its clock is behind the core's"},
                  {"disk_full", "the disk of /var is full"},
                  {"disk_nearly_full", "the disk of / is nearly full"},
              }));
}

TEST(Conditions, does_not_flap_near_a_limit) {
    const auto first = note_conditions({.disks = {disk(4)}, .clock_ahead_ms = 5'000}, {});
    EXPECT_EQ(first.size(), 2U);
    EXPECT_EQ(note_conditions({.disks = {disk(6)}, .clock_ahead_ms = 4'000}, first), first);
    EXPECT_EQ(note_conditions({.disks = {disk(8)}, .clock_ahead_ms = 2'000}, first), Conditions());
    EXPECT_EQ(note_conditions({.disks = {disk(6)}, .clock_ahead_ms = 4'000}, {}), Conditions());
}

TEST(Conditions, lists_the_worst_first_within_the_limits) {
    Problems of_parts{{"edited", "x", Severity::notice}};
    for (std::size_t i = 0; i < problems_max; ++i)
        of_parts.push_back(
            {"file_refused", std::string(1000, 'x'), Severity::problem, std::to_string(i)});

    const auto all = list_problems({{"disk_full", "full"}}, of_parts, {}, now_ms);

    ASSERT_EQ(all.size(), problems_max);
    EXPECT_EQ(all.front().name, "disk_full");
    EXPECT_EQ(all[1].text.size(), problem_bytes_max);
    EXPECT_EQ(all.back().name, "more_problems");
    EXPECT_EQ(all.back().severity, Severity::problem);
    EXPECT_EQ(sum_up(all).at("file_refused").size(), condition_bytes_max);
}

TEST(Conditions, a_problem_keeps_its_time_while_its_text_changes) {
    const auto first =
        list_problems({}, {{"sink_failing", "one", Severity::problem, "edge"}}, {}, 1);

    const auto second = list_problems({},
                                      {{"sink_failing", "two", Severity::problem, "edge"},
                                       {"sink_failing", "two", Severity::problem, "inner"}},
                                      first,
                                      2);

    EXPECT_EQ(second.at(0).since_ms, 1);
    EXPECT_EQ(second.at(1).since_ms, 2);
}

TEST(Conditions, those_of_an_earlier_release_become_problems) {
    NodeRecord host;
    host.conditions = {{"disk_nearly_full", "a"}, {"sink_failing", "b"}};

    EXPECT_EQ(problems_of(host),
              (Problems{{"disk_nearly_full", "a", Severity::soon}, {"sink_failing", "b"}}));
}

TEST(Conditions, problems_reach_other_hosts_with_plain_commands_only) {
    NodeRecord host;
    host.name = "host1";
    host.problems = {{"job_stuck", "a", Severity::soon, "17", "web", "roster jobs 17", {}, 5}};
    EXPECT_EQ(decode_node(encode(host)).value.value().problems, host.problems);

    const auto later = decode_node(
        R"({"name":"h","problems":[{"name":"a","severity":"new","next":"roster jobs; reboot"}]})");
    EXPECT_EQ(later.value.value().problems, (Problems{{"a", "", Severity::notice}}));
}

TEST(Conditions, names_the_certificate_that_expires_first) {
    const HostNotes notes{
        .metrics = {metric("roster_client_tls_certificate_expiry_seconds", now_s + 3 * day_s),
                    metric("roster_http_tls_certificate_expiry_seconds", now_s + day_s)},
        .now_ms = now_ms,
        .backup_age = std::chrono::days(3)};

    EXPECT_EQ(note_conditions(notes, {}).at("certificate_ending"),
              "its certificate for HTTPS expires on 2026-12-24");
}

}  // namespace
}  // namespace agent::overview
