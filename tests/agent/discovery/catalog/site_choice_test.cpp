#include "agent/discovery/catalog/site_choice.hpp"

#include <gtest/gtest.h>

#include <string>

namespace agent::catalog {
namespace {

// Returns a letter for each: needed, kept, next (>) or unused (-).
std::string uses_of(std::vector<SiteOffer> offers, bool takes_all = false) {
    choose_sites(offers, takes_all);
    std::string letters;
    for (const auto& offer : offers) letters += "nk>-"[static_cast<int>(offer.use)];
    return letters;
}

TEST(SiteChoice, adds_sites_until_enough_instances_are_healthy) {
    EXPECT_EQ(uses_of({{{0}, 1}, {{1}, 5}, {{2}, 5}}), "n>-");
    EXPECT_EQ(uses_of({{{0}, 0}, {{1}, 0}, {{2}, 5}}), "--n");
    EXPECT_EQ(uses_of({{{.place = 0, .min = 3}, 1}, {{1}, 1}, {{2}, 5}, {{3}, 5}}), "nnn>");
    EXPECT_EQ(uses_of({{{0}, 1}, {{1}, 5}, {{.place = 2, .is_kept = true}, 5}}), "n>k");
    EXPECT_EQ(uses_of({{{0}, 1}, {{1}, 5}, {{.place = 2, .is_dead = true}, 5}}, true), "nn-");
}

TEST(SiteChoice, takes_this_drained_site_and_then_a_dead_one_only_if_nothing_else_is_left) {
    const Standing home{.place = 0, .is_drained = true, .min = 9};
    const Standing dead{.place = 1, .is_dead = true, .is_kept = true};
    const Standing drained{.place = 2, .is_drained = true};

    EXPECT_EQ(uses_of({{home, 1}, {dead, 1}, {drained, 1}, {{3}, 1}}), "---n");
    EXPECT_EQ(uses_of({{home, 1}, {dead, 1}, {drained, 1}}), "n--");
    EXPECT_EQ(uses_of({{home, 0}, {dead, 1}, {drained, 1}}), "-n-");
    EXPECT_EQ(uses_of({{home, 0}, {drained, 1}}), "--");
}

}  // namespace
}  // namespace agent::catalog
