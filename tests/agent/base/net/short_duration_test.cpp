#include "agent/base/net/short_duration.hpp"

#include "agent/base/net/duration.hpp"

#include <gtest/gtest.h>

#include <string>
#include <utility>
#include <vector>

namespace {

using std::chrono_literals::operator""h;
using std::chrono_literals::operator""min;
using std::chrono_literals::operator""ms;
using std::chrono_literals::operator""s;

TEST(ShortDuration, leaves_out_what_is_zero) {
    const std::vector<std::pair<std::chrono::milliseconds, std::string>> durations{
        {0ms, "0s"},
        {500ms, "500ms"},
        {10s, "10s"},
        {1min, "1m"},
        {90s, "1m30s"},
        {10min, "10m"},
        {168h, "168h"},
        {10h + 10min, "10h10m"},
        {20h + 5s, "20h5s"},
        {1h + 1s + 5ms, "1h1.005s"},
        {-2h, "-2h"},
    };
    for (const auto& [duration, text] : durations) {
        EXPECT_EQ(agent::net::short_duration(duration), text);
        if (duration < 0ms) continue;
        EXPECT_EQ(agent::net::parse_duration(text), duration) << text;
    }
}

}  // namespace
