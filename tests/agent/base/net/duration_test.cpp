#include "agent/base/net/duration.hpp"

#include <gtest/gtest.h>

namespace agent::net {
namespace {

using std::chrono_literals::operator""h;
using std::chrono_literals::operator""min;
using std::chrono_literals::operator""ms;
using std::chrono_literals::operator""s;

TEST(Duration, is_read_as_go_reads_it) {
    EXPECT_EQ(parse_duration("10s"), 10s);
    EXPECT_EQ(parse_duration("1m30s"), 90s);
    EXPECT_EQ(parse_duration("500ms"), 500ms);
    EXPECT_EQ(parse_duration("1.5h"), 90min);
    EXPECT_EQ(parse_duration(".5s"), 500ms);
    EXPECT_EQ(parse_duration("+2s"), 2s);
    EXPECT_EQ(parse_duration("0"), 0ms);
    EXPECT_EQ(parse_duration("0s"), 0ms);
    EXPECT_EQ(parse_duration("1500us"), 2ms);
    EXPECT_EQ(parse_duration("3000\u00b5s"), 3ms);
    EXPECT_EQ(parse_duration("1ns"), 1ms) << "something is not nothing";
}

TEST(Duration, is_read_as_systemd_reads_and_prints_it) {
    EXPECT_EQ(parse_duration("1d"), 24h);
    EXPECT_EQ(parse_duration("1.5d"), 36h);
    EXPECT_EQ(parse_duration("1w2d12h"), 228h);
    EXPECT_EQ(parse_duration("10 minutes"), 10min);
    EXPECT_EQ(parse_duration("1min 30s\n"), 90s);
    EXPECT_EQ(parse_duration("1h 1min 500ms"), 3'660'500ms);
    EXPECT_EQ(parse_duration("12month"), parse_duration("1y"));
}

TEST(Duration, is_rewritten_only_if_go_cannot_read_it) {
    EXPECT_EQ(spell_for_go("1d"), "24h0m0s");
    EXPECT_EQ(spell_for_go("1m 30s"), "1m30s");
    EXPECT_EQ(spell_for_go("30sec"), "30s");
    for (const auto* text : {"60s", "+1.5h", "0", "3000\u00b5s", "", "soon"})
        EXPECT_EQ(spell_for_go(text), text);
}

TEST(Duration, that_is_none_is_refused) {
    for (const auto* text :
         {"",    "10",  "s",   "-1s", " 1s", "1 0s", "1s m", "1M", "infinity", "999999999999y",
          "1x",  "1s2", "..s", ".s",  "nan", "infs", "1e3s", "+",  "9999999h", "1.2.3s",
          "0x1s"}) {
        EXPECT_EQ(parse_duration(text), std::nullopt) << text;
    }
}

TEST(Duration, is_printed_as_go_prints_it) {
    EXPECT_EQ(format_duration(0ms), "0s");
    EXPECT_EQ(format_duration(500ms), "500ms");
    EXPECT_EQ(format_duration(10s), "10s");
    EXPECT_EQ(format_duration(1500ms), "1.5s");
    EXPECT_EQ(format_duration(90s), "1m30s");
    EXPECT_EQ(format_duration(1min), "1m0s");
    EXPECT_EQ(format_duration(1h), "1h0m0s");
    EXPECT_EQ(format_duration(1h + 1s + 5ms), "1h0m1.005s");
}

}  // namespace
}  // namespace agent::net
