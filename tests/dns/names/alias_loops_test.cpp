#include "dns/names/alias_loops.hpp"

#include "dns/names/static_name.hpp"
#include "tests/support/compiled_names.hpp"

#include <gtest/gtest.h>

namespace dns {
namespace {

using support::make_service;

class LoopingAliases : public support::CompiledNames {};

TEST_F(LoopingAliases, an_instance_with_its_own_name_has_the_address_of_its_node) {
    for (const auto* own : {"vault.service.roster.internal",
                            "Vault.Service.dc1.Roster.Internal.",
                            "active.vault.service.roster.internal",
                            "vault.one.roster.internal"}) {
        face.publish({make_service("vault", {{host1, own, 8200, {"active"}}})}, {host1});

        EXPECT_EQ(ask("vault.service", rr::a), Lines{"10.0.0.1"}) << own;
        EXPECT_EQ(ask("active.vault.service", rr::a), Lines{"10.0.0.1"}) << own;
        EXPECT_EQ(ask("vault.service", rr::srv), Lines{"1 1 8200 Host1.node.dc1.roster.internal."})
            << own;
    }
}

TEST_F(LoopingAliases, an_alias_of_another_instance_stays) {
    face.publish({make_service("db",
                               {{host1, "", 1, {"primary"}},
                                {host2, "primary.db.service.roster.internal", 1, {"replica"}}})});

    EXPECT_EQ(ask("replica.db.service", rr::a),
              (Lines{"10.0.0.1", "primary.db.service.roster.internal."}));
}

TEST_F(LoopingAliases, a_loop_of_services_counts_while_it_is_closed) {
    face.publish({make_service("a", {{host1, "b.service.roster.internal"}}),
                  make_service("c", {{host2, "a.service.roster.internal"}})});
    face.publish({make_service("b", {{host2, "a.service.roster.internal"}})});

    EXPECT_EQ(ask("a.service", rr::a), Lines{"10.0.0.1"});
    EXPECT_EQ(ask("b.service", rr::aaaa), Lines{"fd00:0:0:0:0:0:0:2"});
    EXPECT_EQ(ask("c.service", rr::cname), Lines{"a.service.roster.internal."});

    face.remove_services({"b"});
    EXPECT_EQ(ask("a.service", rr::cname), Lines{"b.service.roster.internal."});
}

TEST_F(LoopingAliases, a_loop_may_lead_through_a_wildcard_of_the_configuration) {
    auto name = compile({.name = "*.apps", .cname = "web.service"}, face.grammar, {});
    face.table.put(Space::forward, name.key, std::move(name.answers));

    face.publish({make_service("web", {{host1, "shop.apps.roster.internal"}})});

    EXPECT_EQ(ask("web.service", rr::a), Lines{"10.0.0.1"});
}

}  // namespace
}  // namespace dns
