#include "agent/cluster/rights/rules.hpp"

#include <gtest/gtest.h>

namespace agent::rights {
namespace {

constexpr auto key = Resource::key;

TEST(Rules, a_name_beats_a_prefix_and_a_longer_prefix_a_shorter_one) {
    Rules rules;
    rules.set_prefix(key, "", Access::read);
    rules.set_prefix(key, "app/", Access::write);
    rules.set_prefix(key, "app/web/", Access::read);
    rules.set(key, "app/secret", Access::deny);

    EXPECT_EQ(rules.find(key, "other"), Access::read);
    EXPECT_EQ(rules.find(key, "app/x"), Access::write);
    EXPECT_EQ(rules.find(key, "app/x/y"), Access::write);
    EXPECT_EQ(rules.find(key, "app/web/port"), Access::read);
    EXPECT_EQ(rules.find(key, "app/secret"), Access::deny);
    EXPECT_EQ(rules.find(key, "app/secrets"), Access::write);
    EXPECT_EQ(rules.find(Resource::service, "web"), Access::deny);
}

TEST(Rules, one_denied_key_keeps_a_whole_prefix_from_being_covered) {
    Rules rules;
    rules.set_prefix(key, "app/", Access::write);
    rules.set(key, "app/web/secret", Access::read);

    EXPECT_TRUE(rules.covers(key, "app/api", Access::write));
    EXPECT_FALSE(rules.covers(key, "app/", Access::write));
    EXPECT_FALSE(rules.covers(key, "app/web", Access::write));
    EXPECT_TRUE(rules.covers(key, "app/web", Access::read));
    EXPECT_FALSE(rules.covers(key, "", Access::read));
    EXPECT_TRUE(rules.has(key, Access::write));
    EXPECT_FALSE(rules.has(Resource::service, Access::read));
    EXPECT_TRUE(Rules::everything().covers(Resource::acl, "", Access::write));
}

TEST(Rules, merged_rules_have_the_greater_access_unless_one_denies) {
    Rules rules;
    rules.set(key, "a", Access::read);
    rules.set(key, "b", Access::write);
    Rules other;
    other.set(key, "a", Access::write);
    other.set(key, "b", Access::deny);
    other.set(key, "c", Access::read);

    rules.merge(other);

    EXPECT_EQ(rules.find(key, "a"), Access::write);
    EXPECT_EQ(rules.find(key, "b"), Access::deny);
    EXPECT_EQ(rules.find(key, "c"), Access::read);
}

}  // namespace
}  // namespace agent::rights
