#include "coord/server/session_tracker.hpp"

#include <gtest/gtest.h>

namespace coord {
namespace {

using std::chrono::milliseconds;
using Sessions = std::vector<SessionId>;

SessionTracker::Time tracker_time(int ms) { return SessionTracker::Time(milliseconds(ms)); }

struct SessionTrackerTest : testing::Test {
    SessionTracker tracker{milliseconds(2000)};
    SessionId one{1};
    SessionId two{2};
};

TEST_F(SessionTrackerTest, a_session_expires_within_a_tick_after_its_timeout) {
    tracker.open(one, milliseconds(4000), tracker_time(100));

    EXPECT_EQ(tracker.expire(tracker_time(5999)), Sessions{});
    EXPECT_EQ(tracker.expire(tracker_time(6000)), Sessions{one});
    EXPECT_EQ(tracker.expire(tracker_time(60000)), Sessions{});
}

TEST_F(SessionTrackerTest, a_touch_restarts_the_timeout) {
    tracker.open(one, milliseconds(4000), tracker_time(0));

    EXPECT_TRUE(tracker.touch(one, tracker_time(4100)));

    EXPECT_EQ(tracker.expire(tracker_time(8000)), Sessions{});
    EXPECT_EQ(tracker.expire(tracker_time(9999)), Sessions{});
    EXPECT_EQ(tracker.expire(tracker_time(10000)), Sessions{one});
}

TEST_F(SessionTrackerTest, a_pause_of_the_servers_counts_once_and_only_for_earlier_touches) {
    tracker.open(one, milliseconds(10000), tracker_time(0));
    tracker.open(two, milliseconds(10000), tracker_time(0));
    tracker.touch(two, tracker_time(18000));
    tracker.note_delay(milliseconds(14000), tracker_time(18000));

    EXPECT_EQ(tracker.expire(tracker_time(25999)), Sessions{});
    EXPECT_EQ(tracker.expire(tracker_time(26000)), Sessions{one});
    EXPECT_EQ(tracker.expire(tracker_time(30000)), Sessions{two});
}

TEST_F(SessionTrackerTest, servers_that_stay_behind_delay_an_expiry_by_a_minute_at_most) {
    tracker.open(one, milliseconds(4000), tracker_time(0));

    for (int ms = 1000; ms <= 66000; ms += 1000) {
        tracker.note_delay(milliseconds(1000), tracker_time(ms));
        ASSERT_EQ(tracker.expire(tracker_time(ms)), ms < 66000 ? Sessions{} : Sessions{one}) << ms;
    }
}

// Each session is on the server with its number.
std::uint64_t server_of(SessionId id) { return static_cast<std::uint64_t>(id); }

TEST_F(SessionTrackerTest, the_timeout_counts_from_the_last_report_of_a_silent_server) {
    tracker.open(one, milliseconds(10000), tracker_time(0));
    tracker.open(two, milliseconds(10000), tracker_time(0));
    tracker.reported(1, tracker_time(5000));
    tracker.reported(2, tracker_time(11000));

    EXPECT_EQ(tracker.expire(tracker_time(12000), server_of), Sessions{two});
    EXPECT_EQ(tracker.expire(tracker_time(15999), server_of), Sessions{});
    EXPECT_EQ(tracker.expire(tracker_time(16000), server_of), Sessions{one});
}

TEST_F(SessionTrackerTest, a_server_that_reports_rarely_extends_a_session_once_for_each_touch) {
    tracker.open(one, milliseconds(10000), tracker_time(0));
    tracker.reported(1, tracker_time(9000));
    EXPECT_EQ(tracker.expire(tracker_time(12000), server_of), Sessions{});
    tracker.touch(one, tracker_time(13000));
    tracker.reported(1, tracker_time(21000));
    EXPECT_EQ(tracker.expire(tracker_time(24000), server_of), Sessions{});
    tracker.reported(1, tracker_time(29000));

    EXPECT_EQ(tracker.expire(tracker_time(32000), server_of), Sessions{one});
}

TEST_F(SessionTrackerTest, sessions_that_are_due_together_expire_together) {
    tracker.open(one, milliseconds(4000), tracker_time(100));
    tracker.open(two, milliseconds(5000), tracker_time(200));

    EXPECT_EQ(tracker.sets().size(), 1U);
    EXPECT_EQ(tracker.expire(tracker_time(6000)), (Sessions{one, two}));
}

TEST_F(SessionTrackerTest, a_late_call_returns_all_expired_sessions) {
    tracker.open(one, milliseconds(4000), tracker_time(0));
    tracker.open(two, milliseconds(8000), tracker_time(0));
    tracker.touch(one, tracker_time(3000));

    EXPECT_EQ(tracker.expire(tracker_time(100000)), (Sessions{one, two}));
}

TEST_F(SessionTrackerTest, a_closing_session_cannot_be_touched_and_does_not_expire_again) {
    tracker.open(one, milliseconds(4000), tracker_time(0));
    tracker.begin_closing(one);

    EXPECT_FALSE(tracker.touch(one, tracker_time(1)));
    EXPECT_FALSE(tracker.is_open(one));
    EXPECT_EQ(tracker.expire(tracker_time(100000)), Sessions{});
}

TEST_F(SessionTrackerTest, a_closed_session_is_unknown) {
    tracker.open(one, milliseconds(4000), tracker_time(0));
    tracker.close(one);

    EXPECT_FALSE(tracker.touch(one, tracker_time(1)));
    EXPECT_EQ(tracker.expire(tracker_time(100000)), Sessions{});
    EXPECT_EQ(tracker.size(), 0U);
}

TEST_F(SessionTrackerTest, a_shorter_timeout_takes_effect_at_once) {
    tracker.open(one, milliseconds(40000), tracker_time(0));
    tracker.set_timeout(one, milliseconds(4000), tracker_time(1000));

    EXPECT_EQ(tracker.timeout(one), milliseconds(4000));
    EXPECT_EQ(tracker.expire(tracker_time(6000)), Sessions{one});
    EXPECT_EQ(tracker.expire(tracker_time(50000)), Sessions{});
}

TEST_F(SessionTrackerTest, a_new_leader_gives_every_session_its_full_timeout) {
    tracker.open(one, milliseconds(4000), tracker_time(0));
    tracker.open(two, milliseconds(4000), tracker_time(0));
    tracker.begin_closing(two);

    tracker.restart(tracker_time(5900));

    EXPECT_TRUE(tracker.is_open(two));
    EXPECT_EQ(tracker.expire(tracker_time(9999)), Sessions{});
    EXPECT_EQ(tracker.expire(tracker_time(10000)).size(), 2U);
}

TEST_F(SessionTrackerTest, lists_sessions_by_expiry) {
    tracker.open(two, milliseconds(4000), tracker_time(0));
    tracker.open(one, milliseconds(4000), tracker_time(0));
    tracker.touch(one, tracker_time(3000));

    const auto sets = tracker.sets();

    ASSERT_EQ(sets.size(), 2U);
    EXPECT_EQ(sets.begin()->first, tracker_time(6000));
    EXPECT_EQ(sets.begin()->second, Sessions{two});
    EXPECT_EQ(sets.rbegin()->first, tracker_time(8000));
}

}  // namespace
}  // namespace coord
