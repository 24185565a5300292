#include "modules/fleet/commands/set_tables.hpp"

#include <gmock/gmock.h>

#include <sstream>

namespace agent::cli::fleet {
namespace {

TEST(SetTables, show_each_host_and_push_as_plain_text) {
    std::ostringstream unused;
    const Console console{unused, unused, false, [] { return 0; }};
    const auto set = decode_json<ShownSet>(R"({"Set": "web", "Version": 7,
        "Counts": {"active": 1, "failed": 1, "away": 0},
        "Hosts": [{"Node": "h10", "State": "active", "Version": 7, "Decided": 7},
                  {"Node": "h2", "State": "failed", "Decided": 7, "Why": "full\u001b[8m"}],
        "History": [{"Version": 7, "Outcome": "activated", "By": "root", "Reason": "a\nb"}]})",
                                           read_set)
                         .value.value();

    EXPECT_THAT(format_set(console, set),
                testing::ContainsRegex("h2 +failed +- +7 +full.*\nh10 +active +7 +7"));
    EXPECT_EQ(format_set(console, set).find('\033'), std::string::npos);
    EXPECT_THAT(format_sets(console, {set}), testing::ContainsRegex("web +7 +1 active, 1 failed"));
    EXPECT_THAT(format_history(console, set),
                testing::ContainsRegex("activated .* all +root +a.nb"));
}

}  // namespace
}  // namespace agent::cli::fleet
