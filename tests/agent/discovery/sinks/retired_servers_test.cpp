#include "agent/discovery/sinks/retired_servers.hpp"

#include <gtest/gtest.h>

namespace {

using agent::sinks::HaproxyPlace;
using agent::sinks::HaproxyServers;
using agent::sinks::RetiredServers;
using std::chrono_literals::operator""s;
using Places = std::vector<HaproxyPlace>;

const RetiredServers::TimePoint first_drain{std::chrono::hours(1)};

HaproxyServers idle(const std::vector<std::string>& names) {
    HaproxyServers servers;
    for (const auto& name : names) servers[name].id = "3 4 " + name;
    return servers;
}

TEST(RetiredServers, a_server_is_due_after_minutes_without_a_session) {
    RetiredServers retired;
    retired.saw("web", idle({"1"}), first_drain);
    retired.saw("web", idle({"1"}), first_drain + 5s);

    EXPECT_TRUE(retired.take_due(first_drain + RetiredServers::quiet_time - 1s).empty());
    EXPECT_EQ(retired.take_due(first_drain + RetiredServers::quiet_time),
              (Places{{"web", "1", "3 4 1"}}));
}

TEST(RetiredServers, one_with_a_session_or_in_use_again_waits_again) {
    RetiredServers retired;
    retired.saw("web", idle({"1", "2"}), first_drain);
    retired.saw("web", idle({"2"}), first_drain + 10s);
    retired.saw("web", idle({"1", "2"}), first_drain + 20s);

    EXPECT_EQ(retired.take_due(first_drain + RetiredServers::quiet_time + 19s),
              (Places{{"web", "2", "3 4 2"}}));
    EXPECT_EQ(retired.take_due(first_drain + RetiredServers::quiet_time + 20s),
              (Places{{"web", "1", "3 4 1"}}));
}

TEST(RetiredServers, one_that_haproxy_keeps_waits_again) {
    RetiredServers retired;
    const auto later = first_drain + RetiredServers::quiet_time;
    retired.saw("web", idle({"1"}), first_drain);
    EXPECT_EQ(retired.take_due(later).size(), 1U);

    retired.saw("web", idle({"1"}), later);

    EXPECT_TRUE(retired.take_due(later + RetiredServers::quiet_time - 1s).empty());
    EXPECT_EQ(retired.take_due(later + RetiredServers::quiet_time).size(), 1U);
}

TEST(RetiredServers, the_oldest_goes_first_of_all_backends_one_at_a_time) {
    RetiredServers retired;
    retired.saw("web", idle({"1"}), first_drain + 1s);
    retired.saw("api", idle({"2"}), first_drain);
    retired.saw("old", idle({"3"}), first_drain + 2s);
    const auto later = first_drain + 2 * RetiredServers::quiet_time;

    EXPECT_EQ(retired.take_due(later), (Places{{"api", "2", "3 4 2"}}));
    EXPECT_EQ(retired.take_due(later), (Places{{"web", "1", "3 4 1"}}));
    EXPECT_EQ(retired.take_due(later), (Places{{"old", "3", "3 4 3"}}));
    EXPECT_TRUE(retired.take_due(later).empty());
}

TEST(RetiredServers, a_crowd_waits_for_a_shorter_time_and_goes_faster) {
    RetiredServers retired;
    std::vector<std::string> names;
    for (std::size_t i = 0; i < RetiredServers::crowd; ++i) names.push_back(std::to_string(i));
    const auto soon = first_drain + RetiredServers::quiet_time_min;
    retired.saw("web", idle(names), first_drain);
    EXPECT_TRUE(retired.take_due(soon).empty());

    names.emplace_back("one more");
    retired.saw("web", idle(names), first_drain + 1s);

    EXPECT_TRUE(retired.take_due(soon - 1s).empty());
    EXPECT_EQ(retired.take_due(soon).size(), 11U);
}

}  // namespace
