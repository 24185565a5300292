#include "agent/discovery/remote/site_watch.hpp"

#include "tests/support/remote_instances.hpp"

#include <gtest/gtest.h>

namespace agent::remote {
namespace {

using sites::Ports;
using sites::SiteState;
using std::chrono_literals::operator""ms;
using std::chrono_literals::operator""s;

class SiteWatchTest : public testing::Test {
protected:
    enum class Heard { yes, no };

    SiteWatchTest() { link.receive(encode(Frame{.number = 1, .complete = {{0}}}), now); }
    // Lets time pass as the keeper does. `accepts`: the ports.
    const sites::SiteRecord& pass(std::chrono::seconds time, Heard heard, bool accepts = true) {
        for (const auto end = now + time; now < end; now += 250ms) {
            const auto sent = decode_frame(link.next_frame(now).value_or("{}")).value.value();
            if (heard == Heard::yes) link.receive(encode(Frame{.pong = sent.ping}), now);
            link.receiver().next_batch();
            link.receiver().written();
            watch.look_at(link, now);
            record = watch.decide(now, now.time_since_epoch() / 1ms);
            if (watch.take_due_round(now)) watch.report_round(accepts);
        }
        return record;
    }

    TimePoint now = TimePoint() + 1000s;
    Conversation link{{"west", {}, {}}, {{"east", {}, [] { return std::size_t{9}; }}, {}}, now};
    SiteWatch watch{{}, "server1", now};
    sites::SiteRecord record;
};

TEST_F(SiteWatchTest, a_silent_site_is_stale_and_lost_only_while_its_ports_fail) {
    const auto linked = pass(5s, Heard::yes);
    EXPECT_EQ(linked.state, SiteState::linked);
    EXPECT_EQ(pass(60s, Heard::yes), linked) << "nothing is written at intervals";

    EXPECT_EQ(pass(4s, Heard::no).state, SiteState::linked);
    EXPECT_EQ(pass(2s, Heard::no).state, SiteState::stale);
    EXPECT_EQ(record.why, does_not_answer);
    EXPECT_NEAR(static_cast<double>(record.since_ms), 1'065'000, 1000);
    EXPECT_EQ(pass(600s, Heard::no).state, SiteState::stale);

    EXPECT_EQ(pass(7s, Heard::no, false).state, SiteState::lost);
    EXPECT_EQ(pass(6s, Heard::no).state, SiteState::stale);
}

TEST_F(SiteWatchTest, a_site_gets_its_rank_back_after_thirty_steady_seconds) {
    EXPECT_TRUE(pass(1s, Heard::yes).is_steady) << "at first";
    pass(6s, Heard::no);

    EXPECT_EQ(pass(2s, Heard::yes).state, SiteState::linked);
    EXPECT_FALSE(pass(27s, Heard::yes).is_steady);
    EXPECT_TRUE(pass(3s, Heard::yes).is_steady);
}

TEST_F(SiteWatchTest, a_site_whose_ports_never_accept_is_reported_and_never_lost) {
    EXPECT_EQ(pass(5s, Heard::yes, false).ports, Ports::never);
    EXPECT_EQ(pass(60s, Heard::no, false).state, SiteState::stale);
    EXPECT_EQ(pass(6s, Heard::yes).ports, Ports::accepted);
}

TEST_F(SiteWatchTest, a_site_does_not_stay_linked_by_passing_from_server_to_server) {
    auto stored = support::linked_site("east").record;
    stored.is_compared = true;

    const auto second = SiteWatch(stored, "server2", now).decide(now, 1);
    const auto third = SiteWatch(second, "server3", now).decide(now, 1);

    EXPECT_EQ(second.state, SiteState::linked);
    EXPECT_EQ(third.state, SiteState::stale);
}

}  // namespace
}  // namespace agent::remote
