// How the responder reads names with a site.

#include "tests/support/dns_updates.hpp"
#include "tests/support/linked_names.hpp"
#include "tests/support/partial_names.hpp"

#include <gtest/gtest.h>

namespace dns {
namespace {

class NamesWithSites : public support::LinkedNames {
protected:
    void put_name(const std::string& name) {
        const agent::dns_updates::DynamicName record{name, {{rr::a, 60, support::address(9)}}};
        agent::dns_updates::DynamicPublication step;
        step.changes = {{nullptr, std::make_shared<const agent::dns_updates::DynamicName>(record)}};
        face.compiler.apply(step);
    }
    bool is_stale(const std::string& name) {
        const auto reply =
            face.ask(support::question(name + ".roster.internal", rr::a).with_opt(1232));
        return reply.opt_data == support::option_of(ExtendedError::stale_answer);
    }
};

TEST_F(NamesWithSites, have_the_spellings_of_consul) {
    for (const auto* name : {"web.service.west",
                             "WEB.service.West.dc",
                             "web.service.west.peer",
                             "v2.v1.web.service.west",
                             "_web._tcp.west",
                             "_web._v2.service.west.peer",
                             "web.one.west"})
        EXPECT_EQ(addresses(name), west) << name;
}

TEST_F(NamesWithSites, have_parents) {
    for (const auto* name : {"west",
                             "peer",
                             "west.peer",
                             "west.dc",
                             "service.west",
                             "_tcp.west",
                             "_v2.service.west",
                             "query.west",
                             "any",
                             "service.all",
                             "east",
                             "service.east",
                             "node.east.dc"})
        EXPECT_EQ(addresses(name), Lines{}) << name;
}

TEST_F(NamesWithSites, are_missing_for_unknown_sites_and_the_nodes_of_others) {
    for (const auto* name : {"south",
                             "web.service.south",
                             "web.service.local",
                             "host1.node.west",
                             "far.service.north",
                             "far.service.east",
                             "no.service.any",
                             "v2.web.service.north",
                             "web.service.west.dc1",
                             "_._tcp.west"})
        EXPECT_EQ(addresses(name), missing) << name;
}

TEST_F(NamesWithSites, take_the_own_site_for_the_datacenter) {
    put_name("www");
    for (const auto* name :
         {"web.service.east", "_web._tcp.east.dc", "host1.node.east", "0a000001.addr.east"})
        EXPECT_EQ(addresses(name), east) << name;
    EXPECT_EQ(addresses("www.east"), addresses("www"));
}

TEST_F(NamesWithSites, give_way_to_names_of_updates) {
    for (const auto* name :
         {"db.west", "far.service.west", "_acme-challenge.web.service.west", "*"})
        put_name(name);
    const auto own = addresses("db.west");

    ASSERT_EQ(own.size(), 1U);
    EXPECT_EQ(addresses("far.service.west"), own);
    EXPECT_EQ(addresses("db.north"), own) << "the wildcard";
    EXPECT_EQ(addresses("north"), own);
    EXPECT_EQ(addresses("web.service.west"), west);
    EXPECT_EQ(addresses("web.service.north"), north);
    EXPECT_EQ(addresses("far.service.north"), missing);
}

TEST_F(NamesWithSites, can_be_the_target_of_an_alias) {
    linked.set("east", "alias", {{host1, "far.service.west.roster.internal"}});
    publish();
    EXPECT_EQ(addresses("alias.service"), (Lines{"10.1.0.1", "far.service.west.roster.internal."}));
}

TEST_F(NamesWithSites, form_no_loop_as_the_address_of_their_own_service) {
    for (const std::string name :
         {"web.service.any", "WEB.service.all.dc", "web.service.east", "web.one.east.peer"}) {
        linked.set("east", "web", {{host1, name + ".roster.internal"}});
        publish();
        EXPECT_EQ(addresses("web.service"), east) << name;
        EXPECT_EQ(addresses("web.service.any"), east) << name;
    }
    linked.set("east", "web", {{host1, "web.service.west.roster.internal"}});
    publish();
    EXPECT_EQ(addresses("web.service"), (Lines{"10.1.0.1", "web.service.west.roster.internal."}));
}

TEST_F(NamesWithSites, form_no_loop_when_this_site_gets_its_name) {
    linked.set("east", "db", {{host1, "db.service.south.roster.internal"}});
    publish();
    linked.site("east").name = "south";
    std::ranges::sort(linked.sites.all, {}, &agent::sites::Site::name);
    publish();
    EXPECT_EQ(addresses("db.service"), east);
}

TEST_F(NamesWithSites, are_stale_if_a_site_in_the_answer_is_not_linked) {
    EXPECT_FALSE(is_stale("web.service.west"));
    linked.site("west").record.state = agent::sites::SiteState::stale;
    linked.sites.rules = {{"*"}};
    publish();

    for (const auto* name :
         {"web.service.west", "web.service.all", "far.service.any", "far.service"})
        EXPECT_TRUE(is_stale(name)) << name;
    for (const auto* name : {"web.service", "web.service.any", "web.service.north"})
        EXPECT_FALSE(is_stale(name)) << name;
}

TEST_F(NamesWithSites, wait_for_a_service_that_is_not_followed) {
    support::PartialNames partial;
    auto step = support::publication(2);
    step.sites = std::make_shared<const agent::sites::Sites>(linked.sites);
    partial.face.compiler.apply(step);
    const auto held = partial.hold(support::question("_db._tcp.west.roster.internal", rr::a));

    ASSERT_TRUE(held);
    QueryName name;
    Place place;
    ASSERT_TRUE(read_name(held->name(), 0, name));
    partial.face.responder.find_place(name, place);
    EXPECT_EQ(Grammar::service_of(place.key), "db");
    EXPECT_EQ(partial.face.ask("web.service.west.roster.internal", rr::a).rcode, name_error);
    EXPECT_EQ(partial.face.ask("web.service.any.roster.internal", rr::a).data(), east);
}

}  // namespace
}  // namespace dns
