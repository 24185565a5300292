#include "agent/consul/query_failover.hpp"

#include "tests/support/linked_catalog.hpp"

#include <gtest/gtest.h>

namespace agent::consul {
namespace {

class QueryFailing : public testing::Test {
protected:
    QueryFailing() {
        linked.set("east", "web", {{.node = node, .health = Health::critical}});
        linked.set("west", "web", {{node}});
        linked.set("north", "web", {{.node = node, .tags = {"v2"}}});
    }

    // The site, and how many were tried.
    std::string choose(const QueryFailover& failover, const std::vector<std::string>& tags = {}) {
        ServiceQuery query;
        query.failover = failover;
        query.tags = tags;
        const auto view = linked.publish().services.front().after;
        const auto [site, failovers] = choose_query_site(query, view.get(), linked.sites);
        return site + " " + std::to_string(failovers);
    }

    support::LinkedCatalog linked;
    std::shared_ptr<const catalog::NodeView> node = support::make_node("h1", "10.0.0.1");
};

TEST_F(QueryFailing, tries_the_nearest_sites_and_then_the_named_ones) {
    EXPECT_EQ(choose({}), " 0");
    EXPECT_EQ(choose({9, {}}), "west 1");
    EXPECT_EQ(choose({1, {}}, {"v2"}), " 1");
    EXPECT_EQ(choose({1, {"nowhere", "east", "West", "north"}}, {"v2"}), "north 2");
    EXPECT_EQ(choose({0, {}, {{"north", ""}, {"", "west"}}}), "north 1");
    EXPECT_EQ(choose({0, {}, {{"north", ""}, {"", "west"}}}, {"!v2"}), "west 2");

    linked.set("east", "web", {{node}});
    EXPECT_EQ(choose({9, {}}), " 0");
}

TEST_F(QueryFailing, avoids_drained_and_lost_sites) {
    linked.site("west").record.state = sites::SiteState::lost;
    EXPECT_EQ(choose({0, {"west", "north"}}), "north 2");

    linked.set("east", "web", {{node}});
    linked.site("east").drain = Drain{};
    EXPECT_EQ(choose({0, {"north"}}), "north 1");
    linked.site("north").drain = Drain{};
    EXPECT_EQ(choose({9, {}}), " 0");
}

TEST_F(QueryFailing, takes_a_site_that_is_not_steady_for_the_farthest) {
    EXPECT_EQ(list_nearest(linked.sites), (std::vector<std::string>{"west", "north"}));
    linked.site("west").record.is_steady = false;
    EXPECT_EQ(list_nearest(linked.sites), (std::vector<std::string>{"north", "west"}));
}

}  // namespace
}  // namespace agent::consul
