#include "agent/discovery/sinks/template.hpp"

#include <boost/json.hpp>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>

namespace {

using testing::HasSubstr;

std::string filled(const std::string& text, std::string_view data) {
    const auto result = agent::sinks::fill_in(text, boost::json::parse(data).as_object()).text;
    return result.value ? *result.value : "error: " + result.error;
}

TEST(Template, lists_know_their_last_element) {
    EXPECT_EQ(filled("{{#a}}{{x}}{{^last}},{{/last}}{{/a}}", R"({"a":[{"x":1},{"x":2}]})"), "1,2");
}

TEST(Template, empty_and_null_are_false) {
    EXPECT_EQ(
        filled("{{#a}}a{{/a}}{{^b}}no b{{/b}}{{#c}}{{c}}{{/c}}", R"({"a":"","b":null,"c":0})"),
        "no b0");
}

TEST(Template, a_value_cannot_break_the_syntax_around_it) {
    const auto* const data = R"({"name":"x;}\nserver \"evil\" #"})";

    EXPECT_EQ(filled("{{name}}", data), "x%3B%7D%0Aserver%20%22evil%22%20%23");
    EXPECT_EQ(filled("{{{name}}}", data), "x;}\nserver \"evil\" #");
    EXPECT_EQ(filled("{{a}}", R"({"a":"[fd00::1]:80"})"), "[fd00::1]:80");
}

TEST(Template, an_unknown_name_is_an_error_that_names_the_nearest) {
    EXPECT_THAT(filled("{{adress}}", R"({"address":"a"})"), HasSubstr("\"address\""));
    EXPECT_EQ(filled("{{#a}}{{meta.rack}}|{{/a}}", R"({"a":[{"meta":{"rack":"7"}},{"meta":{}}]})"),
              "7||");
}

TEST(Template, true_and_false_are_printed_and_a_list_is_an_error) {
    const auto* const data = R"({"a":[{"on":true,"tags":["x"]},{"on":false,"tags":[]}]})";

    EXPECT_EQ(filled("{{#a}}{{on}}{{^last}}, {{/last}}{{/a}}", data), "true, false");
    EXPECT_THAT(filled("{{#a}}{{tags}}{{/a}}", data), HasSubstr("{{#tags}}…{{/tags}}"));
}

TEST(Template, what_is_included_after_other_delimiters_is_an_error) {
    EXPECT_THAT(filled("{{=<% %>=}}<%> other %>", "{}"), HasSubstr("\"other\""));
}

TEST(Template, a_malformed_one_is_an_error) {
    EXPECT_TRUE(filled("{{#a}}", "{}").starts_with("error: "));
}

}  // namespace
