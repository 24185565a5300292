#include "agent/discovery/failover/failover.hpp"

#include "agent/discovery/verdict/selection.hpp"
#include "tests/support/whole_views.hpp"

#include <gtest/gtest.h>

#include <set>

namespace agent::failover {
namespace {

using SiteNames = std::vector<std::string>;

TEST(Failover, is_nothing_while_enough_are_healthy_or_without_a_rule) {
    support::ThreeSites all;
    EXPECT_FALSE(find_failover(nullptr));
    EXPECT_FALSE(find_failover(all.web({Health::critical, Health::warning}).get()));

    all.sites.rules.clear();
    EXPECT_FALSE(find_failover(all.web({Health::critical}).get()));
}

TEST(Failover, names_the_sites_that_make_up_for_too_few) {
    support::ThreeSites all;
    all.rule().min = 3;

    const auto found = find_failover(all.web({Health::passing, Health::critical}).get()).value();

    EXPECT_EQ(found.sites, (SiteNames{"west", "north"}));
    EXPECT_EQ(found.cause, Cause::too_few);
    EXPECT_EQ(found.healthy_here, 1U);
    EXPECT_TRUE(found.is_home_in);
}

TEST(Failover, tells_its_causes_apart) {
    support::ThreeSites all;
    auto abroad = *all.web({Health::passing})->abroad;
    abroad.parts.front().standing.is_kept = true;
    EXPECT_EQ(find_failover(make_whole("web", abroad).get()).value().cause, Cause::returning);

    all.east().drain = Drain();
    EXPECT_EQ(find_failover(all.web({Health::passing}).get()).value().cause, Cause::drained);
    EXPECT_EQ(find_failover(all.web({}).get()).value().cause, Cause::too_few);

    all.rule().to = {"north", "east"};
    EXPECT_EQ(find_failover(all.web({Health::passing}).get()).value().cause, Cause::preferred);

    all.north().record.state = sites::SiteState::lost;
    EXPECT_FALSE(find_failover(all.web({Health::passing}).get()));
    EXPECT_EQ(find_failover(all.web({}).get()).value().cause, Cause::dead);
}

TEST(Failover, has_the_sites_that_select_answers_with) {
    for (unsigned bits = 0; bits < 256; ++bits) {
        const auto has = [bits](unsigned bit) { return (bits >> bit & 1U) != 0; };
        support::ThreeSites all;
        all.rule().min = has(0) ? 2 : 1;
        if (has(1)) all.rule().to = {"north", "east", "west"};
        if (has(2)) all.east().drain = Drain();
        if (has(3)) all.west().record.state = sites::SiteState::lost;
        if (has(4)) all.north().record.state = sites::SiteState::lost;
        all.west().record.is_draining = has(5);
        const auto web = all.web({has(6) ? Health::passing : Health::critical,
                                  has(7) ? Health::passing : Health::critical});

        std::set<std::string> answered;
        for (const auto& choice : verdict::select(*web, {.where = {catalog::Scope::plain}}))
            if (is_in(choice.rule) && choice.site != nullptr) answered.insert(choice.site->site);
        const auto found = find_failover(web.get()).value_or(Failover()).sites;

        EXPECT_EQ(std::set(found.begin(), found.end()), answered) << bits;
    }
}

}  // namespace
}  // namespace agent::failover
