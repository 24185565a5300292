#include "dns/names/site_names.hpp"

#include "dns/names/compile_backlog.hpp"
#include "tests/support/linked_names.hpp"

#include <gtest/gtest.h>

namespace dns {
namespace {

class SiteNaming : public support::LinkedNames {
protected:
    void put_query(const agent::consul::QueryFailover& failover) {
        agent::consul::PreparedQuery query;
        query.id = "1";
        query.name = "q";
        query.service.service = "web";
        query.service.failover = failover;
        agent::consul::ConsulPublication step;
        step.queries = {{nullptr, std::make_shared<const agent::consul::PreparedQuery>(query)}};
        face.compiler.apply(step);
    }
};

TEST_F(SiteNaming, gives_any_the_first_site_with_healthy_instances_and_all_every_site) {
    EXPECT_EQ(addresses("web.service.any"), east);
    EXPECT_EQ(addresses("v2.web.service.any"), west);
    EXPECT_EQ(addresses("far.service.any"), west);
    EXPECT_EQ(addresses("web.service.all"), (Lines{"10.0.0.1", "10.1.0.1", "10.2.0.1"}));
    EXPECT_EQ(addresses("v1.web.service.all"), (Lines{"10.0.0.1", "10.1.0.1"}));
    EXPECT_EQ(addresses("v1.web.service.west"), west);
    EXPECT_EQ(addresses("v1.web.service"), east);

    fail_at_home();
    EXPECT_EQ(addresses("web.service.any"), west);
    linked.site("west").drain = agent::Drain{};
    publish();
    EXPECT_EQ(addresses("web.service.any"), north);
}

TEST_F(SiteNaming, lets_the_plain_name_fail_over_only_with_a_rule) {
    fail_at_home();
    EXPECT_EQ(addresses("web.service"), Lines{});
    EXPECT_EQ(addresses("far.service"), missing);

    linked.sites.rules = {{"*"}};
    publish();
    for (const auto* name :
         {"web.service", "web.one", "v2.web.service", "_web._tcp", "far.service"})
        EXPECT_EQ(addresses(name), west) << name;
    EXPECT_EQ(addresses("_blue.service"), Lines{}) << "the parent of _far._blue.service";
    for (const auto* name :
         {"web.service.dc1", "web.service.east", "web.one.dc1", "v1.web.service.east"})
        EXPECT_EQ(addresses(name), Lines{}) << name;
    EXPECT_EQ(addresses("far.service.dc1"), missing);

    linked.sites.rules = {};
    publish();
    EXPECT_EQ(addresses("web.service"), Lines{});
    EXPECT_EQ(addresses("far.service"), missing);
    EXPECT_EQ(addresses("_blue.service"), missing);
}

TEST_F(SiteNaming, adds_sites_until_the_rule_has_enough_instances) {
    linked.sites.rules = {{"web", 2, {"north"}}};
    publish();
    EXPECT_EQ(addresses("web.service"), (Lines{"10.0.0.1", "10.2.0.1"}));

    linked.set("east", "web", {});
    publish();
    EXPECT_EQ(addresses("web.service"), north);
    EXPECT_EQ(addresses("web.service.east"), missing);
}

TEST_F(SiteNaming, keeps_other_sites_out_of_browsing_and_reverse_names) {
    const auto browsed = ask("_web._tcp", rr::ptr);
    linked.sites.rules = {{"*", 9}};
    publish();

    EXPECT_EQ(browsed.size(), 1U);
    EXPECT_EQ(ask("_web._tcp", rr::ptr), browsed);
    EXPECT_EQ(ask("web-1@host1._web._tcp", rr::srv).size(), 1U);
    EXPECT_EQ(ask("_far._tcp", rr::ptr), Lines{});
    EXPECT_EQ(ask("_services._dns-sd._udp", rr::ptr).size(), 1U);
    EXPECT_EQ(face.ask("1.0.1.10.in-addr.arpa", rr::ptr).rcode, name_error);
}

TEST_F(SiteNaming, keeps_other_sites_out_of_zone_transfers) {
    AnswerTable table;
    ZoneDraft draft(face.grammar, 100);
    AnswerCompiler compiler(
        table, face.grammar, {.node = "host1", .address = "10.0.0.1", .draft = &draft});
    support::LinkedCatalog other;
    other.set("east", "web", {{host1}});
    compiler.apply(other.publish());
    EXPECT_FALSE(draft.take().empty());

    other.sites.rules = {{"*", 9}};
    for (const auto* service : {"web", "far"}) other.set("west", service, {{in_west}});
    compiler.apply(other.publish());

    EXPECT_TRUE(draft.take().empty());
}

TEST_F(SiteNaming, points_to_no_node_or_name_of_this_site) {
    EXPECT_EQ(ask("_web._tcp.west", rr::srv), Lines{"1 1 8080 0a010001.addr.dc1.roster.internal."});

    for (const auto* address : {"far.service.roster.internal", "HOST1.node.roster.internal"}) {
        linked.set("west", "far", {{in_west, address}});
        publish();
        EXPECT_EQ(addresses("far.service.west"), west) << address;
    }
    linked.set("west", "far", {{in_west, "web.service.roster.internal"}});
    publish();
    EXPECT_EQ(addresses("far.service.west"), Lines{});
    linked.set("west", "far", {{in_west, "db.example.com"}});
    publish();
    EXPECT_EQ(addresses("far.service.west"), Lines{"db.example.com."});
}

TEST_F(SiteNaming, compiles_nothing_of_this_site_for_a_change_abroad) {
    const auto& counters = face.compiler.counters();
    addresses("web.service");
    addresses("web.service.north");
    const auto before = std::pair(counters.rebuilt.value(), counters.instances_read.value());

    linked.set("west", "web", {{in_west, "10.1.0.2"}});
    publish();

    EXPECT_EQ(addresses("web.service"), east);
    EXPECT_EQ(addresses("web.service.north"), north);
    EXPECT_EQ(std::pair(counters.rebuilt.value(), counters.instances_read.value()), before);
    EXPECT_EQ(addresses("web.service.west"), Lines{"10.1.0.2"});
    EXPECT_EQ(addresses("v2.web.service.west"), missing);
}

TEST_F(SiteNaming, unites_spellings) {
    linked.set("east", "FAR", {{host1}});
    linked.set("north", "Far", {{in_north}});
    publish();
    EXPECT_EQ(addresses("far.service.all"), (Lines{"10.0.0.1", "10.1.0.1", "10.2.0.1"}));
    EXPECT_EQ(addresses("far.service"), east);
}

TEST_F(SiteNaming, leaves_nothing_behind) {
    support::DnsFace fresh;
    fresh.publish({}, {host1});
    linked.sites.rules = {{"*"}};
    publish();

    linked.set("east", "web", {});
    linked.sites = {};
    publish();

    EXPECT_EQ(face.table.names(), fresh.table.names());
    EXPECT_EQ(addresses("web.service.west"), missing);
}

TEST_F(SiteNaming, lets_a_prepared_query_fail_over_unless_its_name_has_a_site) {
    put_query({});
    EXPECT_EQ(addresses("q.query.north"), north);
    EXPECT_EQ(addresses("q.query.all").size(), 3U);
    fail_at_home();
    EXPECT_EQ(addresses("q.query"), Lines{});
    EXPECT_EQ(addresses("q.query.any"), west);

    put_query({0, {"north"}});
    EXPECT_EQ(addresses("q.query"), north);
    EXPECT_EQ(addresses("q.query.east"), Lines{});
    linked.set("north", "web", {});
    publish();
    EXPECT_EQ(addresses("q.query"), Lines{});
    EXPECT_EQ(addresses("q.query.north"), Lines{});
    EXPECT_EQ(addresses("other.query.north"), missing);
}

TEST_F(SiteNaming, has_the_sites_while_remote_instances_are_compiled_in_slices) {
    CompileBacklog backlog(1, false);
    linked.set("west", "a", {{in_west}});
    face.compiler.apply(
        *backlog.take(std::make_shared<const agent::catalog::Publication>(linked.publish())));

    EXPECT_FALSE(backlog.is_empty());
    EXPECT_EQ(addresses("a.service.west"), west);
}

}  // namespace
}  // namespace dns
