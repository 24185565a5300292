#include "http/server/inputs.hpp"

#include <gtest/gtest.h>

namespace http {
namespace {

// Returns the fault, or else the keys that the handler gets.
std::string apply_to_put(const std::string& query, const std::string& body = {}) {
    Request request;
    request.method = "PUT";
    request.target = parse_target("/?" + query).value();
    request.body = body;
    auto result =
        apply_inputs({.values = "until wait", .flags = "replace", .lists = "with"}, request);
    if (!result.empty()) return result;
    for (const auto& [key, value] : request.target.query) result += key + " ";
    return result;
}

TEST(Inputs, pass_what_the_route_takes) {
    EXPECT_EQ(apply_to_put("until=1&with=a&with=b&token=t&pretty"),
              "until with with token pretty ");
    EXPECT_EQ(apply_to_put("wait=1s&wait=5m", " {}\n"), "wait wait ");
}

TEST(Inputs, a_false_flag_is_absent) {
    EXPECT_EQ(apply_to_put("replace"), "replace ");
    EXPECT_EQ(apply_to_put("replace=true"), "replace ");
    EXPECT_EQ(apply_to_put("replace=false"), "");
    EXPECT_EQ(apply_to_put("replace=no"), "Invalid value for replace: it must be true or false");
}

TEST(Inputs, refuse_what_would_be_ignored) {
    EXPECT_EQ(apply_to_put("untill=1"), R"(Unknown parameter "untill": did you mean "until"?)");
    EXPECT_EQ(apply_to_put("until=1&until=2"), R"(The parameter "until" is given more than once)");
    EXPECT_TRUE(apply_to_put("stale").starts_with("Unknown parameter"));
    EXPECT_TRUE(apply_to_put("", "until=1").starts_with("This route takes no body"));
}

TEST(Inputs, refuse_a_field_that_is_repeated_in_any_case) {
    const auto is_refused = [](const char* body) {
        Request request;
        request.body = body;
        return !apply_inputs({.has_body = true}, request).empty();
    };

    EXPECT_TRUE(is_refused(R"({"On": ["host1"], "On": ["all"]})"));
    EXPECT_TRUE(is_refused(R"({"On": ["host1"], "on": ["all"]})"));
    EXPECT_TRUE(is_refused(R"({"Params": {"a": "1", "a": "2"}})"));
    EXPECT_TRUE(is_refused(R"({"Files": {"files": {"Content": "", "content": "YQ=="}}})"));
    EXPECT_FALSE(is_refused(R"({"Params": {"a": "1", "A": "2"}})"));
    EXPECT_FALSE(is_refused(R"({"Files": {"a": {"Content": ""}, "A": {"Content": ""}}})"));
}

}  // namespace
}  // namespace http
