#include "dns/update/zone_lookup.hpp"

#include "tests/support/dns_face.hpp"
#include "tests/support/dns_updates.hpp"
#include "tests/support/linked_names.hpp"

#include <gtest/gtest.h>

namespace dns {
namespace {

TEST(ZoneLookup, finds_the_records_of_the_name_but_not_of_its_cname_target) {
    support::DnsFace face;
    const auto node = support::make_node("host1", "10.0.0.1");
    face.publish({support::make_service("web", {{.node = node}}),
                  support::make_service(
                      "alias", {{.node = node, .address = "web.service.roster.internal"}})},
                 {node});
    const auto at = [&](const char* name, std::uint16_t type) {
        return records_at(face.responder, support::name_of(name), type);
    };

    ASSERT_EQ(at("host1.node.roster.internal", rr::a).size(), 1U);
    EXPECT_EQ(at("host1.node.roster.internal", rr::a)[0].rdata, support::address(1));
    EXPECT_EQ(at("host1.node.roster.internal", rr::a)[0].source, ZoneRecord::Source::fixed);
    EXPECT_EQ(at("roster.internal", rr::soa).size(), 1U);
    EXPECT_FALSE(at("roster.internal", rr::any).empty());
    EXPECT_TRUE(at("host2.node.roster.internal", rr::any).empty());
    EXPECT_TRUE(at("node.roster.internal", rr::any).empty());
    EXPECT_TRUE(at("alias.service.roster.internal", rr::a).empty());
}

TEST(ZoneLookup, finds_all_addresses_even_if_clients_get_only_some) {
    support::DnsFace face({.addresses = 1});
    const auto node = support::make_node("host1", "10.0.0.1");
    const std::map<std::string, std::string> meta{{"dns-addresses", "1"}};
    face.publish({support::make_service("web", {{node}, {node, "10.0.0.2"}}),
                  support::make_service("few", {{.node = node, .meta = meta}, {node, "10.0.0.2"}})},
                 {node});

    for (const auto* name : {"web.service.roster.internal", "few.service.roster.internal"})
        EXPECT_EQ(records_at(face.responder, support::name_of(name), rr::a).size(), 2U) << name;
}

using LookupWithSites = support::LinkedNames;

TEST_F(LookupWithSites, finds_only_this_site) {
    linked.sites.rules = {{"*"}};
    publish();
    for (const std::string name : {"far.service", "far.service.west", "web.service.east"})
        EXPECT_TRUE(
            records_at(face.responder, *parse_name(name + ".roster.internal"), rr::a).empty());
}

}  // namespace
}  // namespace dns
