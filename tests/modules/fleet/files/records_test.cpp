#include "modules/fleet/files/records.hpp"

#include <gtest/gtest.h>

namespace agent::files {
namespace {

TEST(FilesRecords, come_back_as_they_were) {
    const Decision decision{{1, "a"}, {{{2, "b"}, {"host1"}}}, Label{3, "c"}, {{4, "d"}}};
    const History history{
        4,
        {{1, "a"}},
        {{7, {1, "a"}, 2, true, "zone=a", "me", "why", 5, 9, Outcome::refused, "no"}}};
    const Report report{{{"web", {{1, "a"}, "error", "edits", "note"}}}};

    EXPECT_EQ(decode_decision(encode(decision)).value, decision);
    EXPECT_EQ(decode_decision(encode(Decision())).value, Decision());
    EXPECT_EQ(decode_history(encode(history)).value, history);
    EXPECT_EQ(decode_report(encode(report)).value, report);
}

TEST(FilesRecords, long_texts_are_cut) {
    const Report report{{{"web", {{}, std::string(100'000, 'x')}}}};

    EXPECT_EQ(decode_report(encode(report)).value.value().sets.at("web").error.size(),
              told_bytes_max);
}

TEST(FilesRecords, malformed_ones_are_refused) {
    EXPECT_FALSE(decode_decision("").value);
    EXPECT_FALSE(decode_decision(R"({"version": {"number": -1}})").value);
    EXPECT_FALSE(decode_history(R"({"pushes": [{"outcome": "maybe"}]})").value);
    EXPECT_FALSE(decode_report("{}" + std::string(report_bytes_max, ' ')).value);
}

}  // namespace
}  // namespace agent::files
