#include "agent/status/overview/host_book.hpp"

#include "tests/support/now_at.hpp"

#include <gtest/gtest.h>

namespace agent::overview {
namespace {

constexpr std::int64_t now = 1'000'000'000'000;
const SeenHost seen{.id = "id-1", .address = "10.0.0.1", .version = "0.3.0", .services = {"web"}};
const HostRecord present{"id-1", "10.0.0.1", "0.3.0", Presence::here, 5};

// A master that has just taken over knows no ages yet.
auto first_review(const HostRecords& known,
                  const SeenHosts& here,
                  const SeenHosts& gone,
                  Judged judged,
                  std::int64_t now_ms) {
    Ages ages;
    return overview::review(known, here, gone, judged, support::now_at(now_ms), ages);
}

TEST(HostBook, an_absent_host_is_kept_for_its_time_whatever_the_clock_does) {
    const HostRecords lost{{"a", {.state = Presence::lost, .since_ms = now}}};
    const auto kept_ms = std::chrono::milliseconds(absent_hosts_kept).count();
    Ages ages;
    const auto is_forgotten = [&](Now at) {
        return overview::review(lost, {}, {}, Judged::all, at, ages).contains("a");
    };

    EXPECT_FALSE(is_forgotten(support::now_at(now)));
    EXPECT_FALSE(is_forgotten(support::now_at(now + kept_ms, support::one_day)));
    EXPECT_TRUE(is_forgotten(support::now_at(now + kept_ms + 1, -support::one_day)));
}

TEST(HostBook, disposable_hosts_count_as_terminated_unless_many_are_lost_together) {
    HostRecords known{{"a", present}, {"b", present}, {"c", present}};
    const auto lose = [&](const char* node, std::int64_t at_ms) {
        known[node] = {.state = Presence::lost, .since_ms = at_ms, .is_disposable = true};
        return list_absent(known, {}).absent.front().is_terminated;
    };

    EXPECT_TRUE(lose("d", now));
    EXPECT_TRUE(lose("e", now + 60'000));
    EXPECT_TRUE(lose("f", now + 61'000));
    EXPECT_FALSE(lose("g", now + 62'000));
    EXPECT_EQ(first_review(known, {}, {}, Judged::seen_leaving, now + 601'000).size(), 1U);
}

TEST(HostBook, a_new_host_is_written_once) {
    const auto changes = first_review({}, {{"host1", seen}}, {}, Judged::all, now);

    ASSERT_EQ(changes.size(), 1U);
    EXPECT_EQ(changes.at("host1")->since_ms, now);
    EXPECT_TRUE(
        first_review({{"host1", *changes.at("host1")}}, {{"host1", seen}}, {}, Judged::all, now + 9)
            .empty());
}

TEST(HostBook, a_host_that_went_is_lost_unless_it_said_so) {
    auto leaving = seen;
    leaving.is_leaving = true;
    const HostRecords known{{"a", present}, {"b", present}, {"c", present}};

    const SeenHosts gone{{"a", seen}, {"b", leaving}};
    const auto changes = first_review(known, {}, gone, Judged::all, now);

    EXPECT_EQ(changes.at("a")->state, Presence::lost);
    EXPECT_EQ(changes.at("a")->services, seen.services);
    EXPECT_EQ(changes.at("b")->state, Presence::stopped);
    EXPECT_EQ(changes.at("c")->state, Presence::lost) << "it was lost before this master took over";
    EXPECT_FALSE(first_review(known, {}, gone, Judged::seen_leaving, now).contains("c"))
        << "it may still connect";
}

TEST(HostBook, tells_that_a_host_runs_without_its_agent) {
    auto leaving = seen;
    leaving.is_leaving = leaving.stays_up = true;

    const auto record =
        first_review({{"a", present}}, {}, {{"a", leaving}}, Judged::all, now).at("a");

    const auto read = decode_host(encode(record.value())).value.value();
    EXPECT_TRUE(list_absent({{"a", read}}, {}).absent.at(0).stays_up);
    EXPECT_FALSE(
        first_review({{"a", read}}, {{"a", seen}}, {}, Judged::all, now).at("a")->stays_up);
}

TEST(HostBook, a_host_that_comes_back_is_here_again) {
    HostRecord lost = present;
    lost.state = Presence::lost;

    const auto changes = first_review({{"host1", lost}}, {{"host1", seen}}, {}, Judged::all, now);

    EXPECT_EQ(changes.at("host1")->state, Presence::here);
    EXPECT_EQ(changes.at("host1")->since_ms, now);
}

TEST(HostBook, forgets_a_host_after_three_days_and_the_former_name_of_one_at_once) {
    HostRecord lost = present;
    lost.state = Presence::lost;
    lost.since_ms = now - std::chrono::milliseconds(absent_hosts_kept).count() - 1;
    lost.id = "id-2";
    const HostRecords known{{"old", lost}, {"former", present}};

    const auto changes = first_review(known, {{"host1", seen}}, {}, Judged::all, now);

    EXPECT_FALSE(changes.at("old"));
    EXPECT_FALSE(changes.at("former"));
}

TEST(HostBook, a_host_that_is_revoked_is_no_longer_lost) {
    HostRecord lost = present;
    lost.state = Presence::lost;
    lost.since_ms = now - 1;
    lost.services = {"web"};
    SeenHost revoked;
    revoked.is_revoked = true;

    const auto changes =
        first_review({{"a", lost}}, {}, {{"a", revoked}}, Judged::seen_leaving, now);

    ASSERT_TRUE(changes.contains("a"));
    EXPECT_EQ(changes.at("a")->state, Presence::revoked);
    EXPECT_EQ(changes.at("a")->services, lost.services);
    EXPECT_TRUE(
        first_review({{"a", *changes.at("a")}}, {}, {{"a", revoked}}, Judged::all, now).empty());
}

TEST(HostBook, lists_the_absent_and_counts_what_finds_no_place) {
    HostRecords known{{"here", present}};
    for (std::size_t i = 0; i < bulletins::bulletin_entries_max + 3; ++i) {
        HostRecord lost = present;
        lost.state = Presence::lost;
        lost.since_ms = static_cast<std::int64_t>(i);
        known["host" + std::to_string(i)] = lost;
    }

    const auto bulletin = list_absent(known, {{"here", seen}});

    EXPECT_EQ(bulletin.known, bulletins::bulletin_entries_max + 4);
    EXPECT_EQ(bulletin.absent.size(), bulletins::bulletin_entries_max);
    EXPECT_EQ(bulletin.more, 3U);
    EXPECT_EQ(bulletin.absent.front().since_ms,
              static_cast<std::int64_t>(bulletins::bulletin_entries_max + 2));
}

TEST(HostBook, reads_its_records_again) {
    HostRecord lost = present;
    lost.state = Presence::stopped;
    lost.services = {"web", "db"};

    EXPECT_EQ(decode_host(encode(lost)).value, lost);
    EXPECT_FALSE(decode_host(R"({"state":"asleep"})").value);
}

TEST(HostBook, forgets_a_sidecar_when_it_stops_or_ten_minutes_after_it_was_lost) {
    auto sidecar = present;
    sidecar.is_sidecar = true;
    auto leaving = seen;
    leaving.is_leaving = true;

    const auto changes = first_review(
        {{"a", sidecar}, {"b", sidecar}}, {}, {{"a", leaving}, {"b", seen}}, Judged::all, now);

    EXPECT_FALSE(changes.at("a"));
    const HostRecords lost{{"b", changes.at("b").value_or(HostRecord())}};
    EXPECT_EQ(lost.at("b").state, Presence::lost);
    EXPECT_TRUE(first_review(lost, {}, {}, Judged::all, now + 600'000).empty());
    EXPECT_FALSE(first_review(lost, {}, {}, Judged::all, now + 600'001).at("b"));
}

}  // namespace
}  // namespace agent::overview
