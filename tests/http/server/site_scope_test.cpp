#include "http/server/site_scope.hpp"

#include "agent/cluster/rights/acl_table.hpp"
#include "agent/consul/consul_store.hpp"
#include "agent/discovery/catalog/saved_catalog.hpp"
#include "tests/http/face.hpp"
#include "tests/support/linked_catalog.hpp"

#include <boost/json.hpp>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace http {
namespace {

class SitesApi : public testing::Test {
protected:
    using Names = std::vector<std::string>;

    SitesApi() {
        linked.set("east", "web", {{.node = in_east, .tags = {"v1"}}});
        linked.set("west", "web", {{.node = in_west, .tags = {"v1", "v2"}}});
        linked.set("north", "web", {{in_north}});
        linked.set("west", "far", {{in_west}});
        publish();
    }

    void publish() { face.publish(linked.publish()); }
    void fail_at_home() {
        linked.set("east", "web", {{.node = in_east, .health = agent::Health::critical}});
        publish();
    }
    // The values at this JSON pointer in each element.
    static Names pick_from(const boost::json::value& list, const char* pointer) {
        Names names;
        for (const auto& entry : list.as_array())
            names.emplace_back(entry.at_pointer(pointer).as_string());
        return names;
    }
    Names pick(const std::string& path, const char* pointer) const {
        return pick_from(boost::json::parse(face.get("/v1/" + path).body), pointer);
    }
    Names nodes(const std::string& query) const {
        return pick("health/service/web?" + query, "/Node/Node");
    }
    std::unique_ptr<RawClient> wait(const std::string& path) const {
        auto client = std::make_unique<RawClient>(face.port());
        client->ask("GET", path + "&index=" + std::to_string(face.get(path).index()));
        return client;
    }

    static ServerOptions with_domain() {
        ServerOptions options;
        options.domain = "roster.internal";
        return options;
    }

    Face face{with_domain()};
    support::LinkedCatalog linked;
    std::shared_ptr<const agent::catalog::NodeView> in_east = support::make_node("h1", "10.0.0.1");
    std::shared_ptr<const agent::catalog::NodeView> in_west = support::make_node("h1", "10.1.0.1");
    std::shared_ptr<const agent::catalog::NodeView> in_north = support::make_node("n1", "10.2.0.1");
};

TEST_F(SitesApi, lists_the_instances_of_the_sites_that_are_asked_for) {
    for (const std::string query : {"dc=west", "peer=West", "dc=dc1&peer=west"})
        EXPECT_EQ(pick("health/service/web?" + query, "/Node/Address"), Names{"10.1.0.1"});
    EXPECT_EQ(nodes("dc=west"), Names{"h1"});
    EXPECT_EQ(nodes("dc=all"), (Names{"h1", "h1.west", "n1.north"}));
    EXPECT_EQ(nodes("dc=all&tag=v1"), (Names{"h1", "h1.west"}));
    EXPECT_EQ(nodes("dc=all&filter=Node.Datacenter==north"), Names{"n1.north"});
    EXPECT_EQ(pick("catalog/service/web?dc=all", "/Datacenter"), (Names{"dc1", "west", "north"}));
    EXPECT_EQ(pick("health/service/far?dc=north", "/Node/Node"), Names{});
    EXPECT_EQ(pick("roster/prometheus?dc=north", "/labels/__meta_roster_site"), Names{"north"});
}

TEST_F(SitesApi, stays_local_without_a_site_even_with_a_rule) {
    linked.sites.rules = {{"*", 9}};
    publish();
    for (const auto* query : {"", "dc=dc1", "dc=east", "dc=north&peer=east"})
        EXPECT_EQ(nodes(query), Names{"h1"}) << query;
    EXPECT_EQ(pick("health/service/far", "/Node/Node"), Names{});
    EXPECT_EQ(pick("roster/prometheus?service=web", "/targets/0"), Names{"10.0.0.1:8080"});
    EXPECT_EQ(nodes("dc=any").size(), 3U);
}

TEST_F(SitesApi, chooses_for_any_by_the_question) {
    EXPECT_EQ(nodes("dc=any"), Names{"h1"});
    EXPECT_EQ(nodes("dc=any&tag=v2"), Names{"h1.west"});

    linked.set("east", "web", {{.node = in_east, .health = agent::Health::warning}});
    publish();
    EXPECT_EQ(nodes("dc=any"), Names{"h1"});
    EXPECT_EQ(nodes("dc=any&passing"), Names{"h1.west"});
    EXPECT_EQ(pick("health/service/web?dc=any&explain", "/Selection/Rule"),
              (Names{"chosen", "next site", "other site"}));
}

TEST_F(SitesApi, lists_services_with_their_tags_and_datacenters_by_distance) {
    EXPECT_EQ(face.get("/v1/catalog/services").body, R"({"consul":[],"web":["v1"]})");
    EXPECT_EQ(face.get("/v1/catalog/services?dc=north").body, R"({"web":[]})");
    EXPECT_EQ(face.get("/v1/catalog/services?dc=all").body,
              R"({"consul":[],"far":[],"web":["v1","v2"]})");
    EXPECT_EQ(face.get("/v1/catalog/services?dc=west&filter=ServiceName==far").body,
              R"({"far":[]})");
    EXPECT_EQ(face.get("/v1/catalog/datacenters").body, R"(["dc1","west","north"])");

    auto waiting = wait("/v1/catalog/services?dc=north");
    ASSERT_TRUE(face.parked(1));
    linked.set("north", "web", {{.node = in_north, .tags = {"new"}}});
    publish();
    EXPECT_EQ(waiting->receive().body, R"({"web":["new"]})");
}

TEST_F(SitesApi, marks_the_instances_of_lost_and_drained_sites) {
    linked.site("west").record.state = agent::sites::SiteState::lost;
    linked.site("north").drain = agent::Drain{};
    publish();

    EXPECT_EQ(nodes("dc=all").size(), 3U);
    EXPECT_EQ(nodes("dc=all&passing"), Names{"h1"});
    EXPECT_EQ(pick("health/checks/web?dc=west", "/CheckID"), Names{"_site_lost"});
    EXPECT_EQ(pick("health/state/critical?dc=north", "/CheckID"), Names{"_service_draining:web-1"});

    linked.site("east").drain = std::exchange(linked.site("north").drain, std::nullopt);
    publish();
    EXPECT_EQ(nodes("dc=all&passing"), Names{"n1.north"});
    EXPECT_EQ(nodes("dc=any"), Names{"n1.north"});
    EXPECT_EQ(nodes("passing"), Names{"h1"});
}

TEST_F(SitesApi, tells_that_a_site_is_not_linked) {
    auto listed = wait("/v1/health/service/web?dc=west");
    auto empty = wait("/v1/health/service/none?dc=west");
    ASSERT_TRUE(face.parked(2));
    linked.site("west").record.state = agent::sites::SiteState::stale;
    publish();

    EXPECT_EQ(listed->receive().find("x-consul-knownleader"), "false");
    EXPECT_EQ(empty->receive().find("x-consul-knownleader"), "false");
    const auto is_current = [&](const std::string& path) {
        return face.get("/v1/" + path).find("x-consul-knownleader") == "true";
    };
    EXPECT_FALSE(is_current("catalog/services?dc=all"));
    EXPECT_FALSE(is_current("health/service/far?dc=any"));
    EXPECT_TRUE(is_current("health/service/web?dc=any"));
    EXPECT_TRUE(is_current("health/service/web?dc=north"));
}

TEST_F(SitesApi, wakes_only_the_queries_whose_sites_have_changed) {
    auto west = wait("/v1/health/service/web?dc=west");
    auto north = wait("/v1/health/service/web?dc=north");
    auto any = wait("/v1/health/service/web?dc=any");
    ASSERT_TRUE(face.parked(3));

    linked.set("north", "web", {});
    publish();
    EXPECT_EQ(north->receive().body, "[]");
    EXPECT_TRUE(face.parked(2));
    fail_at_home();
    EXPECT_THAT(any->receive().body, testing::HasSubstr("h1.west"));
    EXPECT_TRUE(face.parked(1));
}

TEST_F(SitesApi, wakes_a_query_at_the_end_of_a_fail_back) {
    auto step = linked.publish();
    const auto back = step.services.back().after;
    auto abroad = *back->abroad;
    abroad.parts.front().standing.is_kept = true;
    step.services = {{.after = make_whole("web", abroad, back->index)}};
    face.publish(step);
    EXPECT_EQ(nodes("dc=any"), (Names{"h1", "h1.west"}));
    auto waiting = wait("/v1/health/service/web?dc=any");
    ASSERT_TRUE(face.parked(1));

    step.services = {{.after = back}};
    face.publish(step);

    const auto reply = waiting->receive();
    EXPECT_EQ(pick_from(boost::json::parse(reply.body), "/Node/Node"), Names{"h1"});
    EXPECT_GT(reply.index(), static_cast<std::uint64_t>(step.index));
}

TEST_F(SitesApi, refuses_what_a_link_does_not_carry) {
    for (const std::string path : {"kv/a", "catalog/nodes", "session/list", "status/leader"}) {
        EXPECT_EQ(face.get("/v1/" + path + "?dc=west").status, 501) << path;
        EXPECT_EQ(face.get("/v1/" + path + "?dc=south").status, 500) << path;
    }
    EXPECT_EQ(face.put("/v1/kv/a?dc=all", "v").status, 501);
    EXPECT_EQ(face.put("/v1/catalog/deregister", R"({"Node":"n","Datacenter":"west"})").status,
              501);
    for (const std::string query : {"peer=south", "dc=%ff", "dc=west.dc", "dc=*", "dc=west,north"})
        EXPECT_EQ(face.get("/v1/health/service/web?" + query).status, 500) << query;
    EXPECT_EQ(face.get("/v1/catalog/nodes?dc=east").status, 200);
    EXPECT_EQ(face.get("/v1/agent/version?dc=west").status, 200);
}

TEST_F(SitesApi, takes_the_name_of_the_api_in_its_own_site_as_a_host) {
    ASSERT_EQ(nodes(""), Names{"h1"});
    for (const auto& [site, status] : {std::pair("east", 200), std::pair("west", 403)}) {
        auto client = face.client();
        client.send("GET /v1/catalog/services HTTP/1.1\r\nHost: consul.service." +
                    std::string(site) + ".roster.internal\r\n\r\n");
        EXPECT_EQ(client.receive().status, status) << site;
    }
}

TEST_F(SitesApi, hides_what_a_token_cannot_read) {
    using agent::rights::Access;
    using agent::rights::Resource;
    const auto mode = agent::config::AccessControl::on;
    face.server().publish(std::make_shared<const agent::rights::Permissions>(
        mode, std::vector<agent::config::Grant>(), ::geteuid()));
    agent::rights::Rules rules;
    rules.set(Resource::service, "web", Access::read);
    rules.set(Resource::node, "h1", Access::read);
    auto table = std::make_shared<agent::rights::AclTable>();
    table->is_current = true;
    table->by_secret_hash[agent::rights::hash_secret("t")] = {
        "t", std::make_shared<const agent::rights::Rules>(std::move(rules))};
    face.server().publish(std::shared_ptr<const agent::rights::AclTable>(std::move(table)));

    EXPECT_EQ(nodes("dc=all").size(), 3U);
    EXPECT_EQ(nodes("dc=all&token=t"), (Names{"h1", "h1.west"}));
    EXPECT_EQ(face.get("/v1/catalog/services?dc=west&token=t").body, R"({"web":["v1","v2"]})");
    EXPECT_THAT(face.get("/v1/health/service/far?dc=west&token=t").body,
                testing::Not(testing::HasSubstr("10.1.0.1")));
}

TEST_F(SitesApi, lets_a_prepared_query_fail_over) {
    agent::consul::PreparedQuery query;
    query.id = query.name = "q";
    query.service.service = "web";
    query.service.failover.datacenters = {"north"};
    agent::consul::ConsulPublication step;
    step.queries = {{nullptr, std::make_shared<const agent::consul::PreparedQuery>(query)}};
    face.server().publish(std::make_shared<const agent::consul::ConsulPublication>(step));
    const auto execute = [&](const std::string& site) {
        const auto reply = boost::json::parse(face.get("/v1/query/q/execute?dc=" + site).body);
        auto said = pick_from(reply.at("Nodes"), "/Node/Address");
        said.emplace_back(reply.at("Datacenter").as_string());
        said.push_back(boost::json::serialize(reply.at("Failovers")));
        return said;
    };

    EXPECT_EQ(execute(""), (Names{"10.0.0.1", "dc1", "0"}));
    fail_at_home();
    EXPECT_EQ(execute("dc1"), (Names{"10.2.0.1", "north", "1"}));
    EXPECT_EQ(execute("west"), (Names{"10.1.0.1", "west", "0"}));
}

TEST_F(SitesApi, gives_envoy_the_plain_name) {
    const auto endpoints = [&] {
        return face.put("/v3/discovery:endpoints", R"({"resource_names":["far"]})").body;
    };
    EXPECT_THAT(endpoints(), testing::Not(testing::HasSubstr("10.1.0.1")));
    linked.sites.rules = {{"far"}};
    publish();
    EXPECT_THAT(endpoints(), testing::HasSubstr("10.1.0.1"));
}

TEST_F(SitesApi, puts_other_sites_into_an_excerpt_only_on_request) {
    const auto excerpt = [&](const std::string& query) {
        const auto reply = face.get("/v1/roster/excerpt?of=" + query);
        return agent::catalog::decode_catalog(reply.body).value.value();
    };
    EXPECT_FALSE(excerpt("service/web").sites);
    EXPECT_EQ(excerpt("service/far&sites").remote.size(), 1U);
    EXPECT_EQ(excerpt("host/h1&sites").remote.size(), 1U);
}

}  // namespace
}  // namespace http
