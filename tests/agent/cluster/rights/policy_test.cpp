#include "agent/cluster/rights/policy.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace agent::rights {
namespace {

using testing::HasSubstr;

TEST(Policy, hcl_and_json_say_the_same) {
    const auto* hcl = R"(
# What the web tier needs.
key_prefix "app/" { policy = "write" }
key "app/\"secret\"" {
  policy = "deny"
}
service "web" { policy = "write", intentions = "read" } /* and
more */ operator = "read"
acl = "write"
node_prefix "" { policy = "read" }
mesh = "read"
)";
    const auto* json = R"({"key_prefix": {"app/": {"policy": "write"}},
        "key": {"app/\"secret\"": {"policy": "deny"}}, "service": {"web": {"policy": "write"}},
        "operator": "read", "acl": "write", "node_prefix": {"": {"policy": "read"}}})";

    const auto* arrays = "\xEF\xBB\xBF"
                         R"({"key_prefix": [{"app/": [{"Policy": "Write"}]}],
        "key": [{"app/\"secret\"": [{"policy": "deny"}]}, {"b": {"policy": "read"}}],
        "service": [{"web": [{"policy": "write", "intentions": ""}]}], "event": null, "mesh": "",
        "operator": "read", "acl": "write", "node_prefix": [{"": [{"policy": "read"}]}]})";

    for (const auto* text : {hcl, json, arrays}) {
        const auto [rules, error] = parse_policy(text);

        ASSERT_EQ(error, "");
        EXPECT_EQ(rules.find(Resource::key, "app/x"), Access::write);
        EXPECT_EQ(rules.find(Resource::key, "app/\"secret\""), Access::deny);
        EXPECT_EQ(rules.find(Resource::key, "other"), Access::deny);
        EXPECT_EQ(rules.find(Resource::service, "web"), Access::write);
        EXPECT_EQ(rules.find(Resource::service, "web-2"), Access::deny);
        EXPECT_EQ(rules.find(Resource::operations, ""), Access::read);
        EXPECT_EQ(rules.find(Resource::acl, ""), Access::write);
        EXPECT_EQ(rules.find(Resource::node, "host1"), Access::read);
    }
}

TEST(Policy, no_deny_rule_is_lost) {
    const std::string all = "key_prefix \"\" { policy = \"write\" }\n";
    for (const auto* text : {R"(key "\u00e9" { policy = "deny" })",
                             R"(key = { "é" = { policy = "deny" } })",
                             R"(key "é" { policy = "deny" } key "é" { policy = "write" })",
                             R"(key "é" { policy = "deny" policy = "write" })"}) {
        const auto [rules, error] = parse_policy(all + text);
        EXPECT_EQ(error, "");
        EXPECT_EQ(rules.find(Resource::key, "é"), Access::deny) << text;
    }
    for (const auto* text : {R"(/* key "a" { policy = "deny" })",
                             R"(key "C:\data" { policy = "deny" })",
                             R"(key "a" "b" { policy = "deny" })",
                             R"(key "a" { policy = "read" key "b" { policy = "deny" } })",
                             R"(key = "deny")",
                             R"(key { policy = "deny" })"})
        EXPECT_TRUE(parse_policy(all + text).error.starts_with("line 2: ")) << text;
    EXPECT_EQ(parse_policy(R"(key = "read")", PolicyOrigin::stored).error, "");
}

TEST(Policy, mistakes_are_named_with_their_line) {
    const auto error = [](std::string_view text) { return parse_policy(text).error; };

    EXPECT_TRUE(error("\nkey \"a\" { policy = \"wirte\" }").starts_with("line 2: "));
    EXPECT_THAT(error("kye \"a\" { policy = \"read\" }"), HasSubstr("\"kye\""));
    for (const auto* text :
         {"key \"a\" { }", "key \"a\" { policy = \"read\"", "key \"a", "= \"a\""})
        EXPECT_TRUE(error(text).starts_with("line 1: ")) << text;
    EXPECT_THAT(error("{\"key\": 1}"), HasSubstr("\"key\""));
    EXPECT_NE(error("{"), "");
    EXPECT_NE(error(std::string(policy_bytes_max + 1, ' ')), "");
    EXPECT_EQ(error(""), "");
}

}  // namespace
}  // namespace agent::rights
