#include "agent/discovery/registry/recent_drains.hpp"

#include <gtest/gtest.h>

namespace agent::registry {
namespace {

TEST(RecentDrains, are_applied_in_order) {
    Drained drained{.host = Drain{}, .services = {{"a", {}}, {"b", {}}}};
    const std::string lines = encode_recent("a", std::nullopt) + "\n" +
                              encode_recent("c/\xff", Drain{.reason = "x", .until_ms = 7}) + "\n" +
                              encode_recent("a", Drain{"again"}) + "\n" +
                              encode_recent("b", std::nullopt) + "\n";
    std::vector<std::string> changed;

    EXPECT_EQ(apply_recent(lines, drained, changed), "");

    EXPECT_EQ(drained.host, Drain{});
    EXPECT_EQ(drained.services,
              (std::map<std::string, TimedDrain>{{"a", Drain{"again"}},
                                                 {"c/\xff", Drain{.reason = "x", .until_ms = 7}}}));
    EXPECT_EQ(changed, (std::vector<std::string>{"a", "c/\xff", "a", "b"}));
}

TEST(RecentDrains, that_make_no_sense_are_skipped) {
    for (const std::string line : {"",
                                   "nonsense",
                                   "7",
                                   "{}",
                                   R"({"a":{},"b":{}})",
                                   R"({"a":7})",
                                   R"({"":{}})",
                                   R"({"%77eb":{}})"}) {
        Drained drained;
        std::vector<std::string> changed;
        EXPECT_NE(apply_recent(line + "\n{\"z\":{}}", drained, changed), "") << line;
        EXPECT_EQ(changed, std::vector<std::string>{"z"}) << line;
        EXPECT_EQ(drained.services.size(), 1U) << line;
    }
    const auto line = encode_recent("a", Drain{std::string(reason_bytes_max + 1, 'x')});
    Drained drained;
    std::vector<std::string> changed;
    EXPECT_NE(apply_recent(line, drained, changed), "");
    EXPECT_TRUE(drained.empty());
}

}  // namespace
}  // namespace agent::registry
