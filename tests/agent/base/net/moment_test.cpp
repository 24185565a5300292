#include "agent/base/net/moment.hpp"

#include <gtest/gtest.h>

#include <cstdlib>
#include <ctime>

namespace agent::net {
namespace {

// It is Wednesday, 2025-12-24 14:00 in Central Europe, an hour ahead of UTC.
class Moments : public testing::Test {
protected:
    static constexpr std::int64_t minute = 60'000;
    static constexpr std::int64_t hour = 60 * minute;
    static constexpr std::int64_t day = 24 * hour;
    static constexpr std::int64_t now = 1'766'581'200'000;

    void SetUp() override { set_zone("CET-1CEST,M3.5.0,M10.5.0/3"); }
    void TearDown() override { set_zone("UTC"); }

    static void set_zone(const char* zone) {
        ::setenv("TZ", zone, 1);
        ::tzset();
    }
    static auto past(std::string_view text) { return parse_moment(text, now, Tense::past); }
    static auto future(std::string_view text) { return parse_moment(text, now, Tense::future); }
};

TEST_F(Moments, a_duration_counts_from_now) {
    EXPECT_EQ(past("10m"), now - 10 * minute);
    EXPECT_EQ(future("1d"), now + day);
    EXPECT_EQ(future("2 days ago"), now - 2 * day);
    EXPECT_EQ(future("-1h"), now - hour);
    EXPECT_EQ(past("+1h"), now + hour);
    EXPECT_EQ(past("now"), now);
}

TEST_F(Moments, a_time_of_day_is_the_last_or_the_next_one) {
    EXPECT_EQ(past("13:05:30"), now - 55 * minute + 30'000);
    EXPECT_EQ(past("14:05"), now + 5 * minute - day);
    EXPECT_EQ(future("14:05"), now + 5 * minute);
    EXPECT_EQ(future("13:00"), now + 23 * hour);
    EXPECT_EQ(past("12:00Z"), now - hour);
    EXPECT_EQ(past("today"), now - 14 * hour);
    EXPECT_EQ(past("yesterday 14:00"), now - day);
    EXPECT_EQ(future("tomorrow"), now + 10 * hour);
}

TEST_F(Moments, are_read_as_programs_print_them) {
    for (const auto* text : {"2025-12-24 14:00",
                             "2025-12-24T14:00:00.000",  // our log
                             "2025-12-24T13:00:00Z",
                             "2025-12-24t13:00:00z",
                             "2025-12-24T18:30:00+05:30",
                             "2025-12-24T08:00:00-0500",             // journalctl -o short-iso
                             "Dec 24 14:00:00",                      // journalctl
                             "Wed 2025-12-24 14:00:00 CET",          // systemctl
                             "Wed Dec 24 13:00:00 UTC 2025",         // date
                             "2025-12-24 13:00:00 +0000 UTC",        // Go
                             "2025-12-24T14:00:00,000000000+01:00",  // date -Ins
                             "Wed Dec 24 02:00:00 PM CET 2025",
                             "Wed 24 Dec 14:00:00 CET 2025",
                             "Wed, 24 Dec 2025 14:00:00 +0100",
                             "@1766581200"})
        EXPECT_EQ(past(text), now) << text;
    EXPECT_EQ(past("2025-12-24T13:00:00.25Z"), now + 250);
    EXPECT_EQ(past("2025-12-24"), now - 14 * hour);
    EXPECT_EQ(past("Dec 25 14:00:00"), now - 364 * day);
}

TEST_F(Moments, in_a_query_string_may_have_a_space_for_their_plus) {
    for (const auto* text : {"2025-12-24T15:00:00 02:00",
                             "2025-12-24T15:00:00.000 0200",
                             "2025-12-24 15:00:00  0200",
                             "2025-12-24 14:00"})
        EXPECT_EQ(parse_query_moment(text, now, Tense::past), now) << text;
    EXPECT_EQ(parse_query_moment(" 1h", now, Tense::past), now + hour);
    EXPECT_FALSE(parse_query_moment("14:05 ", now, Tense::past));
    EXPECT_FALSE(past("2025-12-24T15:00:00 02:00"));
}

TEST_F(Moments, the_name_of_the_zone_decides_in_the_hour_that_is_repeated) {
    EXPECT_EQ(parse_date("2025-10-26 02:30 CEST"), parse_date("2025-10-26T00:30:00Z"));
    EXPECT_EQ(parse_date("2025-10-26 02:30 CET"), parse_date("2025-10-26T01:30:00Z"));
}

TEST_F(Moments, other_texts_are_refused) {
    for (const auto* text : {"",
                             "noon",
                             "25:00",
                             "14:05 ",
                             " 14:05",
                             "14:05x",
                             "14:05:00.",
                             "2025-02-30",
                             "2025-13-01",
                             "24-12-25",
                             "Dec 24 14:75",
                             "2025-12-24T",
                             "2025-12-24 14:00 PST",
                             "2025-12-24T14:00:00+01:99",
                             "@-1",
                             "@99999999999999999",
                             "10",
                             "d",
                             "99999999999d"})
        EXPECT_EQ(past(text), std::nullopt) << text;
    EXPECT_EQ(parse_date("14:05"), std::nullopt);
}

}  // namespace
}  // namespace agent::net
