#include "agent/status/journal/site_changes.hpp"

#include "tests/support/whole_views.hpp"

#include <gtest/gtest.h>

namespace agent::journal {
namespace {

class SiteChangesTest : public testing::Test, public support::ThreeSites {
protected:
    using Told = std::vector<std::string>;

    Told step(Health here) {
        Told all;
        for (const auto& entry : changes.of(publish({here}), 2000))
            all.push_back(name_of(entry) + ": " + entry.what + " " + entry.from + ">" + entry.to);
        return all;
    }

    SiteChanges changes;
};

TEST_F(SiteChangesTest, has_nothing_for_the_first_state_or_a_new_round_trip) {
    EXPECT_EQ(step(Health::critical), Told());
    west().record.round_trip_ms = 40;
    EXPECT_EQ(step(Health::critical), Told());
}

TEST_F(SiteChangesTest, has_the_states_of_a_site_and_the_drains_by_its_operators) {
    step(Health::passing);

    west().record.state = sites::SiteState::stale;
    north().record.is_draining = true;

    EXPECT_EQ(step(Health::passing), (Told{"north: site drained >", "west: site linked>stale"}));
}

TEST_F(SiteChangesTest, has_the_beginning_the_moves_and_the_end_of_a_failover) {
    step(Health::passing);

    EXPECT_EQ(step(Health::critical), Told{"web: failed over >west"});
    west().drain = Drain();
    EXPECT_EQ(step(Health::critical), Told{"web: failed over west>north"});
    EXPECT_EQ(step(Health::passing), Told{"web: failover ended north>"});
}

TEST_F(SiteChangesTest, tells_the_loss_of_the_last_site_from_a_recovery) {
    step(Health::critical);

    west().drain = north().drain = Drain();

    EXPECT_EQ(step(Health::critical), Told{"web: no site left west>"});
}

}  // namespace
}  // namespace agent::journal
