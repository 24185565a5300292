#include "http/server/gate.hpp"

#include "tests/http/face.hpp"

#include <gtest/gtest.h>

namespace http {
namespace {

using agent::config::AccessControl;
using agent::rights::Access;
using agent::rights::Resource;

std::shared_ptr<const agent::rights::Permissions> permissions(AccessControl authority) {
    return std::make_shared<const agent::rights::Permissions>(
        authority, std::vector<agent::config::Grant>(), std::uint32_t{990});
}

ServerOptions agent_that_holds_rights() {
    ServerOptions options;
    options.permissions = permissions(AccessControl::on);
    return options;
}

// Another user on this host.
Principal deploy(const std::shared_ptr<const agent::rights::Permissions>& from) {
    Principal who;
    who.caller.user = 1000;
    who.caller.user_name = "deploy";
    who.caller.place = agent::host::CallerPlace{.unit = "ci.service"};
    who.from = from;
    who.rules = from->of(who.caller);
    return who;
}

TEST(Gate, a_refusal_names_the_caller_the_right_and_its_grant) {
    const auto held = permissions(AccessControl::on);
    Gate gate(held, {});
    const auto who = deploy(held);

    EXPECT_FALSE(gate.refuse(who, Resource::service, "web", Access::own));
    const auto refused = gate.refuse(who, Resource::service, "web", Access::write);

    ASSERT_TRUE(refused);
    EXPECT_EQ(refused->kind, agent::registry::Rejection::Kind::forbidden);
    EXPECT_EQ(refused->message,
              "Permission denied: user deploy (ci.service) lacks the right \"register web\". To "
              "grant it, add a file to /etc/roster/roster.d and reload: grant = [{ user = "
              "\"deploy\", may = [\"register web\"] }]");
}

TEST(Gate, a_warning_refuses_nobody_and_is_counted) {
    const auto held = permissions(AccessControl::warn);
    Gate gate(held, {});

    EXPECT_FALSE(gate.refuse(deploy(held), Resource::node, "host1", Access::write));

    double allowed = 0;
    for (const auto& metric : gate.metrics())
        if (metric.labels.front().second == "allowed") allowed = metric.value;
    EXPECT_EQ(allowed, 1);
}

TEST(Gate, one_key_and_all_below_a_prefix_are_different_needs) {
    agent::rights::Rules rules;
    rules.set_prefix(Resource::key, "app/", Access::write);
    rules.set(Resource::key, "app/secret", Access::read);
    const auto held = permissions(AccessControl::on);
    const Gate gate(held, {});
    auto who = deploy(held);
    who.rules = std::make_shared<const agent::rights::Rules>(rules);
    Request request;
    request.principal = std::make_shared<const Principal>(who);
    request.parameter = "app/";
    const Need need{Resource::key, Access::write, Need::Which::named};

    EXPECT_TRUE(gate.is_allowed(request, need));
    request.target.query = {{"recurse", ""}};
    EXPECT_FALSE(gate.is_allowed(request, need));
}

TEST(Gate, a_token_reads_lists_of_keys_only) {
    const auto held = permissions(AccessControl::on);
    const Gate gate(held, {});
    auto who = deploy(held);
    who.rules = std::make_shared<const agent::rights::Rules>();
    who.token = "accessor";
    Request request;
    request.principal = std::make_shared<const Principal>(who);
    request.target.query = {{"keys", ""}};

    EXPECT_TRUE(gate.is_allowed(request, {Resource::key, Access::read, Need::Which::named}));
    EXPECT_FALSE(gate.is_allowed(request, {Resource::acl, Access::read}));
    EXPECT_FALSE(gate.is_allowed(request, {Resource::service, Access::read, Need::Which::named}));
}

// A token may have been made since the table was saved.
TEST(Gate, an_unknown_token_is_refused_only_after_all_have_been_read) {
    Face face(agent_that_holds_rights());
    agent::rights::AclTable table;
    table.tokens["t1"] = {{"SecretHash", agent::rights::hash_secret("known")},
                          {"NodeIdentities", {{{"NodeName", "host1"}}}}};
    table.compile();
    const auto status = [&face](const std::string& token) {
        return face.get("/v1/health/service/web?token=" + token).status;
    };
    face.publish(web_publication(5));

    face.server().publish(std::make_shared<const agent::rights::AclTable>(table));
    EXPECT_EQ(status("known"), 200);
    EXPECT_EQ(status("other"), 500);

    table.is_current = true;
    face.server().publish(std::make_shared<const agent::rights::AclTable>(table));
    EXPECT_EQ(status("known"), 200);
    EXPECT_EQ(status("other"), 403);
}

// An instance reveals its host. Tokens change nothing for callers with a grant.
TEST(Gate, the_anonymous_token_shows_hosts_only_to_those_who_may_read_them) {
    const auto held = permissions(AccessControl::on);
    Principal who = deploy(held);
    agent::rights::Rules anonymous;
    anonymous.set_prefix(Resource::service, "", Access::read);
    who.rules = std::make_shared<const agent::rights::Rules>(anonymous);
    EXPECT_FALSE(who.is_hidden("web", "host1"));

    who.granted = std::make_shared<const agent::rights::Rules>();
    EXPECT_TRUE(who.is_hidden("web", "host1"));
    EXPECT_NE(who.view(), deploy(held).view()) << "their answers differ";

    agent::rights::Rules configured;
    configured.set(Resource::service, "web", Access::write);
    who.granted = std::make_shared<const agent::rights::Rules>(configured);
    EXPECT_FALSE(who.is_hidden("web", "host1"));
    EXPECT_TRUE(who.is_hidden("db", "host1"));
}

TEST(Gate, an_invalid_anonymous_policy_suspends_what_other_hosts_are_granted) {
    agent::config::Grant grant;
    grant.host = "host5";
    grant.may = {{agent::config::Right::Kind::register_services}};
    Gate gate(std::make_shared<const agent::rights::Permissions>(
                  AccessControl::on, std::vector{grant}, 990),
              {});
    coord::TlsPeer peer;
    peer.common_name = "host5";
    const coord::EstablishedTls member(-1, nullptr, peer, "10.0.0.5");
    agent::rights::AclTable table;
    table.tokens[std::string(agent::rights::anonymous_token)] =
        boost::json::parse(R"({"Policies": [{"ID": "p1"}]})").as_object();
    const auto access_with = [&](const char* rules) {
        table.policies["p1"]["Rules"] = rules;
        table.compile();
        gate.replace(std::make_shared<const agent::rights::AclTable>(table));
        return gate.meet(member)->rules->find(Resource::service, "db");
    };

    EXPECT_EQ(access_with(R"(service "db" { policy = "deny" })"), Access::deny);
    EXPECT_EQ(access_with(R"(service "db" { policy = "deny" } /* open)"), Access::read)
        << "as every member";
    EXPECT_GT(access_with(R"(service "web" { policy = "deny" })"), Access::read);
}

TEST(Gate, the_owner_of_a_registration_is_a_user_and_his_unit) {
    auto who = deploy(permissions(AccessControl::on));
    EXPECT_EQ(who.owner(), (agent::registry::Owner{"1000", "ci.service"}));
    who.caller.user = 0;
    who.caller.place = agent::host::CallerPlace{.is_contained = true};
    EXPECT_EQ(who.owner(), (agent::registry::Owner{"container", ""}));
    who.caller = agent::host::Caller();
    who.caller.address = "10.0.0.5";
    EXPECT_EQ(who.owner(), agent::registry::Owner{"10.0.0.5"});
}

}  // namespace
}  // namespace http
