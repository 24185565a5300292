#include "agent/cluster/rights/permissions.hpp"

#include <gtest/gtest.h>

namespace agent::rights {
namespace {

constexpr std::uint32_t agents_user = 990;

host::Caller local(std::uint32_t user, host::CallerPlace place = {}) {
    host::Caller caller;
    caller.user = user;
    caller.user_name = "user" + std::to_string(user);
    caller.place = std::move(place);
    return caller;
}

host::Caller remote(std::string address) {
    host::Caller caller;
    caller.address = std::move(address);
    return caller;
}

bool may(const Permissions& permissions, const host::Caller& caller, Resource what, Access access) {
    return permissions.of(caller)->covers(what, "", access);
}

TEST(Permissions, root_and_the_agents_user_operate_and_others_do_their_own) {
    const Permissions permissions(config::AccessControl::on, {}, agents_user);

    EXPECT_TRUE(may(permissions, local(0), Resource::operations, Access::write));
    EXPECT_TRUE(may(permissions, local(agents_user), Resource::operations, Access::write));
    const auto other = local(1000);
    EXPECT_FALSE(may(permissions, other, Resource::agent, Access::write));
    EXPECT_TRUE(may(permissions, other, Resource::service, Access::own));
    EXPECT_FALSE(may(permissions, other, Resource::service, Access::write));
    EXPECT_TRUE(may(permissions, other, Resource::key, Access::write));
}

TEST(Permissions, the_root_of_a_container_and_who_has_closed_are_not_root) {
    const Permissions permissions(
        config::AccessControl::on, {{.user = "0", .may = {{config::Right::Kind::operate}}}}, 0);
    auto unknown = local(0);
    unknown.place.reset();
    host::Caller closed;

    const Permissions of_agent(config::AccessControl::on, {}, agents_user);
    EXPECT_FALSE(may(
        of_agent, local(agents_user, {.is_contained = true}), Resource::operations, Access::write))
        << "an image may use the number of the agent's user";
    for (const auto& caller : {local(0, {.is_contained = true}), unknown, closed}) {
        EXPECT_FALSE(may(permissions, caller, Resource::operations, Access::write));
        EXPECT_TRUE(may(permissions, caller, Resource::service, Access::own));
    }
}

TEST(Permissions, a_check_has_no_rights_of_its_own) {
    const Permissions permissions(config::AccessControl::on,
                                  {{.user = "*", .may = {{config::Right::Kind::operate}}}},
                                  agents_user);
    host::Caller check;
    check.is_nobody = true;

    EXPECT_FALSE(may(permissions, check, Resource::service, Access::read));
}

TEST(Permissions, other_hosts_have_what_is_granted_to_their_address) {
    const Permissions permissions(
        config::AccessControl::on,
        {{.address = "10.1.0.0/16", .may = {{config::Right::Kind::read}}}},
        0);

    EXPECT_TRUE(may(permissions, remote("10.1.2.3"), Resource::service, Access::read));
    EXPECT_FALSE(may(permissions, remote("10.1.2.3"), Resource::service, Access::own));
    EXPECT_FALSE(may(permissions, remote("10.2.0.1"), Resource::service, Access::read));
    EXPECT_FALSE(may(permissions, remote("fd00::1"), Resource::service, Access::read));
}

TEST(Permissions, a_host_of_the_cluster_reads_and_writes_keys_and_does_what_is_granted) {
    const Permissions permissions(config::AccessControl::on,
                                  {{.host = "deploy-1", .may = {{config::Right::Kind::operate}}}},
                                  0);
    auto caller = remote("10.2.0.1");
    caller.host = "web-1";

    EXPECT_TRUE(may(permissions, caller, Resource::key, Access::write));
    EXPECT_FALSE(may(permissions, caller, Resource::service, Access::own));
    EXPECT_FALSE(may(permissions, caller, Resource::operations, Access::write));
    EXPECT_EQ(grant_for(caller, "operate"), R"(grant = [{ host = "web-1", may = ["operate"] }])");
    caller.host = "deploy-1";
    EXPECT_TRUE(may(permissions, caller, Resource::operations, Access::write));
    EXPECT_FALSE(may(permissions, remote("10.2.0.1"), Resource::service, Access::read));
}

TEST(Permissions, a_grant_adds_to_what_all_may_and_one_to_all_replaces_it) {
    const Permissions permissions(
        config::AccessControl::on,
        {{.user = "*", .may = {{config::Right::Kind::read}}},
         {.user = "1000", .may = {{config::Right::Kind::register_services, "web-*"}}},
         {.unit = "ci.service", .may = {{config::Right::Kind::operate}}}},
        agents_user);

    EXPECT_FALSE(may(permissions, local(1001), Resource::key, Access::write));
    const auto rules = permissions.of(local(1000));
    EXPECT_EQ(rules->find(Resource::service, "web-1"), Access::write);
    EXPECT_EQ(rules->find(Resource::service, "db"), Access::read);
    EXPECT_TRUE(
        may(permissions, local(1001, {.unit = "ci.service"}), Resource::operations, Access::write));
}

TEST(Permissions, nobody_is_held_to_them_when_they_are_off) {
    const Permissions permissions(config::AccessControl::off, {}, agents_user);

    EXPECT_TRUE(may(permissions, remote("10.0.0.1"), Resource::acl, Access::write));
}

TEST(Permissions, a_refused_caller_is_told_what_to_write) {
    EXPECT_EQ(grant_for(local(1000), "operate"),
              "grant = [{ user = \"user1000\", may = [\"operate\"] }]");
    EXPECT_EQ(grant_for(local(1000), "kv a\"] }"),
              "grant = [{ user = \"user1000\", may = [\"kv a?] }\"] }]");
    EXPECT_EQ(grant_for(remote("10.0.0.1"), "read"),
              "grant = [{ address = \"10.0.0.1/32\", may = [\"read\"] }]");
}

}  // namespace
}  // namespace agent::rights
