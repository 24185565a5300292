#include "agent/base/config/json_text.hpp"

#include "agent/base/config/file.hpp"

#include <gtest/gtest.h>

#include <string>

namespace {

using agent::config::WrittenValue;

// "a.json:2: column 9"; empty if there is no fault.
std::string json_fault(const std::string& text) {
    const auto read = agent::config::parse_json(text, "a.json");
    const auto* errors = std::get_if<std::vector<agent::config::ConfigError>>(&read);
    if (errors == nullptr) return {};
    const auto fault = agent::config::format(errors->at(0));
    return fault.substr(0, fault.find(": ", fault.find("column")));
}

TEST(JsonText, is_read_with_its_lines) {
    const auto read =
        agent::config::parse_json("{ // a comment\n\"a\": [1, \"x\\u00e9\",\n true],\r\n"
                                  "\n\"b\": {\"c\": null, \"d\": 1.5}}\n",
                                  "a.json");

    const auto& members = *std::get<WrittenValue>(read).get_if<WrittenValue::Members>();
    ASSERT_EQ(members.size(), 2U);
    const auto& list = *members[0].value.get_if<WrittenValue::List>();
    EXPECT_EQ(members[0].value.line, 2U);
    EXPECT_EQ(*list.at(0).get_if<std::int64_t>(), 1);
    EXPECT_EQ(*list.at(1).get_if<std::string>(), "x\u00e9");
    EXPECT_EQ(list.at(2).line, 3U);
    const auto& inner = *members[1].value.get_if<WrittenValue::Members>();
    EXPECT_EQ(inner.at(1).key, "d");
    EXPECT_EQ(*inner.at(1).value.get_if<double>(), 1.5);
    EXPECT_EQ(inner.at(1).value.line, 5U);
}

TEST(JsonText, with_a_fault_says_where) {
    EXPECT_EQ(json_fault("{\n  \"a\": 1,\n}\n"), "a.json:2: column 9");
    EXPECT_EQ(json_fault("{\"a\": [1,, 2]}"), "a.json:1: column 9");
    EXPECT_EQ(json_fault("{\"a\": [1,]}"), "a.json:1: column 9");
    EXPECT_EQ(json_fault("{\"a\": 1\n \"b\": 2}"), "a.json:2: column 2");
    EXPECT_EQ(json_fault("{'a': 1}"), "a.json:1: column 2");
    EXPECT_EQ(json_fault("{\u201ca\u201d: 1}"), "a.json:1: column 2");
    EXPECT_EQ(json_fault("{} {}"), "a.json:1: column 4");
    for (const auto* text : {"", "{", "{\"a\": \"x", "{\"a\": 1\n"})
        EXPECT_NE(json_fault(text), "") << text;
    for (const auto* text : {"nonsense", "{\"a\": 010}", "{\"a\": \"\xff\"}", "{\"a\" 1}"})
        EXPECT_TRUE(json_fault(text).starts_with("a.json:1: column ")) << text;
}

TEST(JsonText, is_not_nested_without_end) {
    EXPECT_EQ(json_fault(std::string(31, '[') + std::string(31, ']')), "");
    EXPECT_NE(json_fault(std::string(100'000, '[')), "");
}

}  // namespace
