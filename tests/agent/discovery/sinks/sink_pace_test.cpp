#include "agent/discovery/sinks/sink_pace.hpp"

#include <gtest/gtest.h>

namespace {

using agent::sinks::Attempt;
using agent::sinks::SinkPace;
using std::chrono::milliseconds;
using std::chrono::seconds;

constexpr SinkPace::TimePoint start{seconds(1'000)};

TEST(SinkPace, a_change_waits_for_others) {
    SinkPace pace(milliseconds(200), seconds(5));
    EXPECT_EQ(pace.next(), SinkPace::TimePoint::max());

    pace.changed(start);
    pace.changed(start + milliseconds(150));

    EXPECT_EQ(pace.next(), start + milliseconds(200));
}

TEST(SinkPace, attempts_are_apart_under_constant_changes) {
    SinkPace pace(milliseconds(200), seconds(5));
    pace.changed(start);
    pace.began(start);
    pace.changed(start + milliseconds(250));
    pace.ended(start + milliseconds(300), Attempt::done);

    EXPECT_EQ(pace.next(), start + milliseconds(5'300));
}

TEST(SinkPace, long_waits_are_cut_also_before_the_first_attempt_and_after_failures) {
    SinkPace pace(seconds(30), seconds(600));
    pace.changed(start);
    EXPECT_EQ(pace.next(), start + seconds(5));

    for (int i = 0; i < 8; ++i) {
        pace.began(start);
        pace.ended(start, Attempt::failed);
    }
    pace.changed(start);

    EXPECT_EQ(pace.next(), start + seconds(5));
    EXPECT_EQ(pace.waits(), seconds(10));
}

TEST(SinkPace, a_long_attempt_is_followed_by_a_longer_rest) {
    SinkPace pace(milliseconds(0), milliseconds(200));
    const auto next_after = [&](milliseconds took) {
        pace.began(start);
        pace.ended(start + took, Attempt::done);
        pace.changed(start + took);
        return pace.next() - start - took;
    };

    EXPECT_EQ(next_after(milliseconds(10)), milliseconds(200));
    EXPECT_EQ(next_after(milliseconds(100)), milliseconds(400));
    EXPECT_EQ(next_after(seconds(30)), seconds(5)) << "a slow reload";
}

TEST(SinkPace, a_change_after_a_quiet_time_is_not_held_back) {
    SinkPace pace(milliseconds(200), seconds(5));
    pace.began(start);
    pace.ended(start, Attempt::done);

    EXPECT_EQ(pace.next(), start + SinkPace::recheck);
    pace.changed(start + milliseconds(4'900));

    EXPECT_EQ(pace.next(), start + SinkPace::recheck) << "it sees the change, too";
}

TEST(SinkPace, a_recheck_does_not_delay_the_next_change) {
    SinkPace pace(milliseconds(200), seconds(5));
    const auto attempt = [&] {
        const auto now = pace.next();
        pace.began(now);
        pace.ended(now, Attempt::done);
        return now;
    };
    pace.changed(start);
    attempt();
    const auto rechecked = attempt();

    pace.changed(rechecked);
    const auto written = attempt();
    pace.changed(written);

    EXPECT_EQ(written, rechecked + milliseconds(200));
    EXPECT_EQ(pace.next(), written + seconds(5));
}

TEST(SinkPace, failures_are_tried_again_less_and_less_often) {
    SinkPace pace(milliseconds(0), milliseconds(0));
    std::vector<long> waits;
    for (int i = 0; i < 8; ++i) {
        pace.began(start);
        pace.ended(start, Attempt::failed);
        waits.push_back((pace.next() - start) / seconds(1));
    }

    EXPECT_EQ(waits, (std::vector<long>{1, 2, 4, 8, 16, 32, 60, 60}));
    pace.changed(start + milliseconds(10));
    EXPECT_EQ(pace.next(), start + milliseconds(10));
    pace.ended(start, Attempt::unfinished);
    pace.began(start);
    EXPECT_EQ(pace.next(), start + SinkPace::soon);
}

}  // namespace
