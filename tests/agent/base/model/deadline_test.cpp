#include "agent/base/model/deadline.hpp"

#include "agent/base/net/duration.hpp"

#include <gtest/gtest.h>

#include <limits>

namespace agent {
namespace {

using std::chrono_literals::operator""ms;
using std::chrono_literals::operator""s;

constexpr std::int64_t noon_ms = 1'769'000'000'000;

TEST(Deadline, begins_when_the_master_sees_it_whatever_the_time_of_day) {
    for (const std::int64_t step_ms : {0, 86'400'000, -86'400'000}) {
        Deadline deadline{60'000};
        auto until_ms = noon_ms + 60'000;

        EXPECT_EQ(deadline.settle({500}, until_ms, noon_ms + step_ms), 60s);
        EXPECT_EQ(until_ms, noon_ms + step_ms + 60'000);
        EXPECT_EQ(deadline.settle({50'500}, until_ms, noon_ms - step_ms), 10s);
        EXPECT_EQ(until_ms, noon_ms - step_ms + 10'000);
        EXPECT_EQ(deadline.settle({60'500}, until_ms, noon_ms), 0s);
    }
}

TEST(Deadline, leaves_a_time_of_day_that_is_nearly_right) {
    Deadline deadline{60'000};
    auto until_ms = noon_ms + 59'000;

    deadline.settle({}, until_ms, noon_ms);

    EXPECT_EQ(until_ms, noon_ms + 59'000);
}

TEST(Deadline, of_an_earlier_release_follows_from_its_time_of_day_once) {
    Deadline deadline;
    auto until_ms = noon_ms + 60'000;

    EXPECT_EQ(deadline.settle({}, until_ms, noon_ms), 60s);
    EXPECT_EQ(deadline.settle({1000}, until_ms, noon_ms + 86'400'000), 59s);
    EXPECT_EQ(Deadline().length(noon_ms - 1, noon_ms), 1ms);
}

TEST(Deadline, is_never_further_away_than_its_whole_duration) {
    constexpr auto most = std::numeric_limits<std::int64_t>::max();
    auto until_ms = most;

    EXPECT_EQ((Deadline{60'000, ClusterTime{9'000'000}}.settle({}, until_ms, noon_ms)), 60s);
    EXPECT_EQ((Deadline{most, ClusterTime{most}}.settle({7}, until_ms, noon_ms)),
              net::duration_max);
}

TEST(Deadline, is_stored_beside_the_members_of_earlier_releases) {
    const Deadline deadline{3000, ClusterTime{0}};
    const auto stored = with_deadline(R"({"until":7})", deadline);

    EXPECT_EQ(stored, R"({"until":7,"deadline":{"lasts":3000,"at":{"ms":0}}})");
    EXPECT_EQ(decode_deadline(stored), deadline);
    EXPECT_EQ(with_deadline(R"({"until":7})", {}), R"({"until":7})");
    for (const auto* text : {"", "7", "{}", R"({"deadline":7})", R"({"deadline":{"lasts":-1}})"})
        EXPECT_EQ(decode_deadline(text), Deadline()) << text;
}

}  // namespace
}  // namespace agent
