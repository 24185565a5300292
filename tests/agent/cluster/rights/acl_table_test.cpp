#include "agent/cluster/rights/acl_table.hpp"

#include <boost/json.hpp>
#include <gtest/gtest.h>

namespace agent::rights {
namespace {

constexpr const char* secret = "b1gs33cr3t";

boost::json::object item(std::string_view text) { return boost::json::parse(text).as_object(); }

AclTable with_token(std::string_view fields) {
    AclTable table;
    table.datacenter = "dc1";
    table.policies["p1"] =
        item(R"({"ID": "p1", "Name": "web", "Rules": "key \"a\" { policy = \"write\" }"})");
    table.policies["p2"] =
        item(R"({"ID": "p2", "Name": "none", "Rules": "key \"a\" { policy = \"deny\" }"})");
    table.policies["p3"] = item(R"({"ID": "p3", "Name": "bad", "Rules": "key"})");
    table.roles["r1"] = item(R"({"ID": "r1", "Name": "r", "Policies": [{"ID": "p2"}]})");
    table.tokens["t1"] = item(fields);
    table.tokens["t1"]["SecretHash"] = hash_secret(secret);
    table.compile();
    return table;
}

TEST(AclTable, a_token_has_the_rules_of_its_policies_and_roles_and_deny_wins) {
    const auto table = with_token(R"({"Policies": [{"ID": "p1"}, {"ID": "gone"}]})");
    const auto denied = with_token(R"({"Policies": [{"ID": "p1"}], "Roles": [{"ID": "r1"}]})");

    EXPECT_EQ(table.find(secret, 0)->accessor, "t1");
    EXPECT_EQ(table.find(secret, 0)->rules->find(Resource::key, "a"), Access::write);
    EXPECT_EQ(table.find("other", 0), nullptr);
    EXPECT_EQ(denied.find(secret, 0)->rules->find(Resource::key, "a"), Access::deny);
}

TEST(AclTable, a_limited_policy_counts_only_in_the_sites_that_it_names) {
    auto table = with_token(R"({"Policies": [{"ID": "p1"}, {"ID": "p3"}]})");
    EXPECT_TRUE(table.limited_tokens.empty());
    table.policies["p1"]["Datacenters"] = boost::json::array{"DC2", "dc3"};
    table.policies["p3"]["Datacenters"] = boost::json::array{"dc3"};

    table.compile();

    EXPECT_TRUE(table.limited_tokens.contains("t1"));
    EXPECT_EQ(table.find(secret, 0)->rules->find(Resource::key, "a"), Access::deny);
    EXPECT_EQ(table.rules_in("t1", {"west", "dc2"}).find(Resource::key, "a"), Access::write);
    EXPECT_EQ(table.rules_in("t1", {"west"}).find(Resource::key, "a"), Access::deny);
    EXPECT_EQ(table.rules_in("t1", {"dc3"}).find(Resource::key, "a"), Access::deny);
}

TEST(AclTable, a_token_with_an_invalid_policy_has_no_rights_until_that_is_corrected) {
    auto table = with_token(R"({"Policies": [{"ID": "p1"}, {"ID": "p3"}]})");
    const auto access_with = [&](const char* rules) {
        table.policies["p3"]["Rules"] = rules;
        table.compile();
        return table.find(secret, 0)->rules->find(Resource::key, "a");
    };

    EXPECT_EQ(access_with(R"(key "a" { policy = "deny" } /* open)"), Access::deny);
    EXPECT_EQ(access_with(R"(/* key "a" { policy = "deny" })"), Access::deny);
    EXPECT_EQ(access_with(R"(/* key "a" { policy = "deny" } */)"), Access::write);
}

TEST(AclTable, management_may_everything_and_a_service_identity_registers_itself) {
    const auto all =
        with_token(R"({"Policies": [{"ID": "00000000-0000-0000-0000-000000000001"}]})");
    const auto web = with_token(R"({"ServiceIdentities": [{"ServiceName": "web"}]})");

    EXPECT_TRUE(all.find(secret, 0)->rules->covers(Resource::acl, "", Access::write));
    EXPECT_EQ(web.find(secret, 0)->rules->find(Resource::service, "web"), Access::write);
    EXPECT_EQ(web.find(secret, 0)->rules->find(Resource::service, "db"), Access::read);
}

TEST(AclTable, what_is_for_another_datacenter_grants_nothing_here) {
    const auto may_write =
        [](std::string_view fields, std::string_view datacenters, auto resource) {
            auto table = with_token(fields);
            table.policies["p1"]["Datacenters"] = boost::json::parse(datacenters);
            table.compile();
            return table.find(secret, 0)->rules->find(resource, "a") == Access::write;
        };
    const auto* policy = R"({"Policies": [{"ID": "p1"}]})";
    for (const auto* here : {"null", "[]", R"(["dc1"])", R"(["dc2", "DC1"])"})
        EXPECT_TRUE(may_write(policy, here, Resource::key)) << here;
    for (const auto* elsewhere : {R"(["dc2"])", R"([""])", R"("dc1")", "[1]"})
        EXPECT_FALSE(may_write(policy, elsewhere, Resource::key)) << elsewhere;

    const auto has_identity = [&](std::string_view fields, auto resource) {
        return may_write(fields, "[]", resource);
    };
    const auto* service =
        R"({"ServiceIdentities": [{"ServiceName": "a", "Datacenters": ["dc1"]}]})";
    const auto* node = R"({"NodeIdentities": [{"NodeName": "a", "Datacenter": "dc1"}]})";
    const auto* far_service =
        R"({"ServiceIdentities": [{"ServiceName": "a", "Datacenters": ["dc2"]}]})";
    const auto* far_node = R"({"NodeIdentities": [{"NodeName": "a", "Datacenter": "dc2"}]})";
    EXPECT_TRUE(has_identity(service, Resource::service));
    EXPECT_TRUE(has_identity(node, Resource::node));
    EXPECT_FALSE(has_identity(far_service, Resource::service));
    EXPECT_FALSE(has_identity(far_node, Resource::node));
}

TEST(AclTable, is_the_same_after_it_was_in_a_file) {
    const auto table = with_token(R"({"Policies": [{"ID": "p1"}], "Roles": [{"ID": "r1"}]})");

    const auto read = decode_acl(encode(table), "dc1");

    EXPECT_EQ(encode(read), encode(table));
    EXPECT_EQ(read.find(secret, 0)->accessor, "t1");
    EXPECT_FALSE(read.is_current);
    for (const auto* damaged : {"", "[]", R"({"tokens": 1})", R"({"tokens": {"t1": 1}})"})
        EXPECT_FALSE(decode_acl(damaged, "dc1").is_in_use()) << damaged;
}

TEST(AclTable, a_token_ends_and_malformed_ones_never_begin) {
    EXPECT_NE(with_token(R"({"ExpiresMs": 100})").find(secret, 99), nullptr);
    EXPECT_EQ(with_token(R"({"ExpiresMs": 100})").find(secret, 100), nullptr);
    EXPECT_EQ(with_token(R"({"ExpiresMs": "never"})").find(secret, 1), nullptr);
    const auto odd = with_token(R"({"Policies": [1, {"ID": 2}], "Roles": "r1"})");
    EXPECT_EQ(odd.find(secret, 0)->rules->find(Resource::key, "a"), Access::deny);
}

}  // namespace
}  // namespace agent::rights
