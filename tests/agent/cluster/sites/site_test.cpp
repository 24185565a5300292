#include "agent/cluster/sites/site.hpp"

#include <gtest/gtest.h>

namespace agent::sites {
namespace {

TEST(Sites, the_rule_of_a_service_has_its_name_or_the_longest_pattern) {
    const Sites sites{.rules = {{"*", 1}, {"api-*", 2}, {"api-users", 3}, {"api-users-*", 4}}};

    EXPECT_EQ(sites.rule_of("web")->min, 1);
    EXPECT_EQ(sites.rule_of("API-shop")->min, 2);
    EXPECT_EQ(sites.rule_of("api-users")->min, 3);
    EXPECT_EQ(sites.rule_of("api-users-2")->min, 4);
    EXPECT_EQ(Sites{.rules = {{"api-*"}}}.rule_of("api"), nullptr);
}

TEST(Sites, a_name_is_one_label_without_a_meaning_in_dns) {
    EXPECT_FALSE(check_site_name("eu-west-1").failed());
    for (const auto* name : {"", "West", "a.b", "-a", "any", "all", "service", "dc", "virtual"})
        EXPECT_TRUE(check_site_name(name).failed()) << name;
}

TEST(Sites, records_and_rules_are_read_as_they_were_written) {
    const SiteRecord record{.state = SiteState::lost,
                            .since_ms = 7,
                            .why = "why",
                            .ports = Ports::never,
                            .confirmed = 9};
    const FailoverRule rule{"web", 2, {"east", "west"}};

    EXPECT_EQ(decode_site(encode(record)).value, record);
    EXPECT_EQ(decode_rule("WEB", encode(rule)).value, rule);
    EXPECT_FALSE(decode_site(R"({"state":"asleep"})").value);
    EXPECT_FALSE(decode_rule("web", R"({"min":0})").value);
}

}  // namespace
}  // namespace agent::sites
