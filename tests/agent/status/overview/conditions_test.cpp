#include "agent/status/overview/conditions.hpp"

#include <gtest/gtest.h>

namespace agent::overview {
namespace {

constexpr std::int64_t now_ms = 1'798'000'000'000;
constexpr double now_s = 1'798'000'000;
constexpr double day_s = 86'400;

Disk disk(std::uint64_t free_percent) { return {"/var", 10'000, free_percent * 100}; }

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
        .failing_sinks = {"web", "edge"},
        .refused = "roster.toml:3: unknown key",
        .metrics = {metric("roster_client_tls_certificate_expiry_seconds", now_s + 3 * day_s),
                    metric("roster_backup_last_success_timestamp_seconds", now_s - 3 * day_s),
                    metric("roster_backup_interval_seconds", day_s)},
        .now_ms = now_ms};

    EXPECT_EQ(
        note_conditions(notes, {}),
        (Conditions{
            {"backup_overdue", "it has saved no backup of the core for two intervals"},
            {"certificate_ending", "its certificate for the core expires on 2026-12-26"},
            {"clock_wrong", "its clock is behind the core's"},
            {"configuration_refused", "its configuration is refused: roster.toml:3: unknown key"},
            {"disk_full", "the disk of /var is full"},
            {"disk_nearly_full", "the disk of / is nearly full"},
            {"sink_failing", "sinks fail: edge, web"},
        }));
}

TEST(Conditions, does_not_flap_near_a_limit) {
    const auto first = note_conditions({.disks = {disk(4)}, .clock_ahead_ms = 5'000}, {});
    EXPECT_EQ(first.size(), 2U);
    EXPECT_EQ(note_conditions({.disks = {disk(6)}, .clock_ahead_ms = 4'000}, first), first);
    EXPECT_EQ(note_conditions({.disks = {disk(8)}, .clock_ahead_ms = 2'000}, first), Conditions());
    EXPECT_EQ(note_conditions({.disks = {disk(6)}, .clock_ahead_ms = 4'000}, {}), Conditions());
}

TEST(Conditions, cuts_long_texts) {
    const auto result = note_conditions({.refused = std::string(1000, 'x')}, {});
    EXPECT_EQ(result.at("configuration_refused").size(), condition_bytes_max);
}

TEST(Conditions, only_some_are_problems_now) {
    EXPECT_TRUE(is_wrong_now("disk_full"));
    EXPECT_TRUE(is_wrong_now("sink_failing"));
    EXPECT_FALSE(is_wrong_now("disk_nearly_full"));
    EXPECT_FALSE(is_wrong_now("of_a_later_release"));
}

TEST(Conditions, names_the_certificate_that_expires_first) {
    const HostNotes notes{
        .metrics = {metric("roster_client_tls_certificate_expiry_seconds", now_s + 3 * day_s),
                    metric("roster_http_tls_certificate_expiry_seconds", now_s + day_s)},
        .now_ms = now_ms};

    EXPECT_EQ(note_conditions(notes, {}).at("certificate_ending"),
              "its certificate for HTTPS expires on 2026-12-24");
}

}  // namespace
}  // namespace agent::overview
