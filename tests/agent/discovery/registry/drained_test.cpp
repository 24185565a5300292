#include "agent/discovery/registry/drained.hpp"

#include <gtest/gtest.h>

#include <string>

namespace agent::registry {
namespace {

TEST(Drained, comes_back_from_its_json) {
    Drained drained{.host = Drain{.reason = "kernel", .until_ms = 7}, .services = {}};
    drained.services["web-1"] = Drain{.reason = "\"disk\"", .now = true};
    drained.services["a/b \xff"] = {};
    drained.services["timed"] = {Drain{.reason = "", .until_ms = 7}, {3000, ClusterTime{5}}};

    const auto back = decode_drained(encode(drained));

    EXPECT_EQ(back.value, drained) << back.error;
    EXPECT_EQ(encode(Drained{}), "{}");
}

TEST(DrainChange, sets_what_it_was_given_whatever_the_list_has_by_then) {
    const Drained seen{.host = {}, .services = {{"same", Drain{"a"}}, {"theirs", Drain{"a"}}}};
    DrainChange change{seen, seen};
    change.set("same", Drain{"a"});
    change.set("", Drain{"kernel"});
    change.set("", {});
    Drained list{.host = Drain{"kernel"}, .services = {{"new", Drain{"b"}}}};

    change.apply(list);

    EXPECT_EQ(list, (Drained{.host = {}, .services = {{"new", Drain{"b"}}, {"same", Drain{"a"}}}}));
}

TEST(Drained, is_written_as_earlier_releases_read_it) {
    Drained drained{.host = Drain{.reason = "kernel"}, .services = {}};
    drained.services["a"] = drained.services["b\"/"] = Drain{.reason = "x"};
    drained.services["c"] = Drain{.reason = "y", .until_ms = 7, .now = true};

    EXPECT_EQ(encode(drained),
              R"({"host":{"reason":"kernel"},"services":{"a":{"reason":"x"},)"
              R"("b\"%2F":{"reason":"x"},"c":{"reason":"y","until":7,"now":true}}})");
}

TEST(Drained, becomes_another_list_by_what_differs) {
    Drained from{.host = Drain{}, .services = {{"a", {}}, {"b", {}}, {"d", {}}}};
    const Drained to{.host = std::nullopt,
                     .services = {{"b", Drain{.reason = "x"}}, {"c", {}}, {"d", {}}}};

    EXPECT_EQ(from.differences(to), (std::vector<std::string>{"a", "b", "c"}));
    EXPECT_TRUE(from.become(to));
    EXPECT_EQ(from, to);
    EXPECT_FALSE(from.become(to));
    EXPECT_TRUE(from.differences(to).empty());
}

TEST(Drained, refuses_what_makes_no_sense) {
    for (const auto* text : {"",
                             "7",
                             R"({"host":true})",
                             R"({"host":{"until":-1}})",
                             R"({"services":[]})",
                             R"({"services":{"web":7}})",
                             R"({"services":{"":{}}})",
                             R"({"services":{"%77eb":{}}})"}) {
        EXPECT_FALSE(decode_drained(text).value) << text;
        EXPECT_FALSE(decode_drained(text).error.empty()) << text;
    }
    const std::string reason(reason_bytes_max + 1, 'x');
    EXPECT_FALSE(decode_drained(encode({.host = Drain{reason}, .services = {}})).value);
    EXPECT_FALSE(decode_drained("{}" + std::string(drained_bytes_max, ' ')).value);
}

TEST(Drained, refuses_what_would_be_too_long_when_written_again) {
    std::string text = R"({"services":{"a":{})";
    for (int i = 0; text.size() < drained_bytes_max - 20; ++i)
        text += ",\"" + std::to_string(i) + "\":{}";

    EXPECT_EQ(decode_drained(text + "}}").error, "too long");
}

TEST(DrainChange, counts_down_only_the_drains_that_the_master_does_not_time) {
    const Drain timed{.reason = "", .until_ms = 7};
    const Drained seen{.host = TimedDrain(timed, {9000}), .services = {}};
    DrainChange change{seen, seen};
    change.set("long", TimedDrain(timed, {9000}));
    change.set("short", TimedDrain(timed, {1000}));
    change.set("restored", TimedDrain(timed, {9000, ClusterTime{5}}));
    change.set("endless", Drain{});

    change.count_down(std::chrono::seconds(2));

    const auto lasts_ms = [&](const char* id) { return change.after.find(id)->deadline.lasts_ms; };
    EXPECT_EQ(lasts_ms("long"), 7000);
    EXPECT_EQ(lasts_ms("short"), 1);
    EXPECT_EQ(lasts_ms("restored"), 9000);
    EXPECT_EQ(lasts_ms("endless"), 0);
    EXPECT_EQ(lasts_ms(""), 9000);
}

}  // namespace
}  // namespace agent::registry
