#include "agent/status/overview/site_lines.hpp"

#include "agent/status/overview/picture.hpp"
#include "tests/support/now_at.hpp"
#include "tests/support/whole_views.hpp"

#include <gtest/gtest.h>

namespace agent::overview {
namespace {

class SiteLinesTest : public testing::Test, public support::ThreeSites {
protected:
    using Told = std::multiset<std::string>;

    Overview look(const std::vector<Health>& here, const Reader& reader = {}) {
        picture.apply(publish(here));
        return picture.look(reader);
    }
    static Told told(const std::vector<Line>& lines) {
        Told all;
        for (const auto& line : lines)
            all.insert(line.problem.empty() ? line.name : line.name + " " + line.problem);
        return all;
    }

    Picture picture{{}};
};

TEST_F(SiteLinesTest, linked_sites_add_no_line_and_no_service) {
    sites.rules.clear();

    const auto overview = look({});

    EXPECT_TRUE(overview.is_well());
    EXPECT_EQ(overview.sites, 2U);
    EXPECT_EQ(overview.services, 0U);
    EXPECT_TRUE(overview.notices.empty());
}

TEST_F(SiteLinesTest, a_silent_site_is_wrong_for_every_reader_even_if_it_is_drained) {
    west().record.state = sites::SiteState::stale;
    west().drain = Drain();
    north().record = {};
    const auto nothing = [](std::string_view) { return false; };

    const auto overview = look({Health::critical}, {nothing, nothing, false, false, false});

    EXPECT_EQ(told(overview.wrong), (Told{"west site_stale", "north site_never_linked"}));
    EXPECT_EQ(told(overview.on_purpose), Told{"west"});
}

TEST_F(SiteLinesTest, names_closed_ports_instances_that_are_left_out_and_removed_sites) {
    west().record.ports = sites::Ports::never;
    west().record.left_out = 2;
    west().record.left_out_why = "secret has a loopback address";
    rule().to = {"south"};

    const auto overview = look({Health::passing}, {.sees_all_services = false});

    EXPECT_EQ(told(overview.wrong),
              (Told{"west site_unreachable", "west imports_left_out", "south site_unknown"}));
    for (const auto& line : overview.wrong) EXPECT_EQ(line.why.find("secret"), std::string::npos);
}

TEST_F(SiteLinesTest, a_move_that_nobody_finishes_becomes_wrong) {
    const std::int64_t now_ms = 1000;
    const auto look_then = [&](Now at) {
        SiteLines lines;
        lines.apply(publish({Health::passing}), support::now_at(now_ms));
        Overview overview;
        lines.add_exclusive([](const auto& name) { return Line{.name = name}; }, at, overview);
        return overview;
    };
    rule() = {"web", 1, {"west", "east"}, sites::ActiveSite{"web", "west", now_ms, "west", 1500}};
    for (auto* const site : {&west(), &north()})
        site->record.report = {.choices = {rule().active.value()}};

    EXPECT_EQ(told(look_then(support::now_at(now_ms)).on_purpose), Told{"web move_unfinished"});
    EXPECT_EQ(told(look_then(support::now_at(now_ms + 30'000, -support::one_day)).wrong),
              Told{"web move_unfinished"});
    EXPECT_EQ(told(look_then(support::now_at(now_ms, support::one_day)).on_purpose),
              Told{"web move_unfinished"});
}

TEST_F(SiteLinesTest, a_move_whose_time_lies_in_the_future_counts_from_when_it_is_seen) {
    rule() = {
        "web", 1, {"west", "east"}, sites::ActiveSite{"web", "west", 3'600'000, "west", 1500}};
    for (auto* const site : {&west(), &north()})
        site->record.report = {.choices = {rule().active.value()}};
    std::int64_t now_ms = 1000;
    Picture timed{{}, [&now_ms] { return support::now_at(now_ms); }};

    timed.apply(publish({Health::passing}));
    EXPECT_TRUE(told(timed.look().on_purpose).contains("web move_unfinished"));

    now_ms += 30'000;
    timed.apply(publish({Health::passing}));
    EXPECT_TRUE(told(timed.look().wrong).contains("web move_unfinished"));
}

TEST_F(SiteLinesTest, a_service_that_another_site_stands_in_for_is_wrong_but_not_down) {
    const auto overview = look({Health::critical});

    EXPECT_EQ(told(overview.wrong), (Told{"web", "web failed_over"}));
    EXPECT_EQ(overview.down, 0U);
    EXPECT_EQ(overview.few, 1U);
    EXPECT_TRUE(look({Health::passing}).is_well());
}

TEST_F(SiteLinesTest, a_service_of_other_sites_is_a_notice_until_they_are_lost) {
    EXPECT_EQ(told(look({}).notices), Told{"web failed_over"});

    west().record.state = north().record.state = sites::SiteState::lost;

    EXPECT_TRUE(told(look({}).wrong).contains("web only_dead_sites"));
    EXPECT_EQ(look({}).down, 1U);
    EXPECT_EQ(look({Health::critical}).down, 1U);
}

TEST_F(SiteLinesTest, a_service_that_a_rule_names_is_down_if_no_site_serves_it) {
    sites.rules = {{"api-*"}, {"db", 1, {"east"}}, {"mail"}, {"web"}};
    EXPECT_EQ(told(look({}).wrong), Told{"mail no_site_left"});
    EXPECT_EQ(look({}).down, 1U);

    west().drain = north().drain = Drain();

    EXPECT_TRUE(told(look({}).on_purpose).contains("web no_site_left"));
    EXPECT_TRUE(look({}).wrong.empty());
    EXPECT_FALSE(look({}).is_well());
}

TEST_F(SiteLinesTest, the_spellings_of_a_name_are_one_service) {
    const auto look_with = [&](Health health) {
        auto step = publish({});
        const auto node = support::make_node("host1", "10.0.0.1");
        step.services.push_back(
            {.after = support::make_service("Web", {{.node = node, .health = health}})});
        picture.apply(step);
        return picture.look();
    };

    EXPECT_TRUE(look_with(Health::passing).notices.empty());
    EXPECT_EQ(told(look_with(Health::critical).wrong), (Told{"Web", "Web failed_over"}));
    EXPECT_EQ(look_with(Health::critical).down, 0U);
}

TEST_F(SiteLinesTest, a_service_that_planned_work_has_removed_is_well_while_a_site_stands_in) {
    SiteLines lines;
    lines.apply(publish({}), {});
    Overview overview;
    overview.on_purpose = {{.subject = Subject::service, .name = "web", .level = Level::down}};

    lines.add_failovers([](const std::string& name) { return Line{.name = name}; }, 10, overview);

    EXPECT_TRUE(overview.is_well());
}

TEST_F(SiteLinesTest, fewer_instances_than_the_rule_asks_for_are_wrong_unless_the_site_is_drained) {
    rule().min = 2;
    EXPECT_EQ(told(look({Health::passing}).wrong), Told{"web failed_over"});

    east().drain = Drain();
    const auto drained = look({Health::passing});

    EXPECT_TRUE(drained.is_well());
    EXPECT_EQ(told(drained.on_purpose), (Told{"east", "web failed_over"}));
}

}  // namespace
}  // namespace agent::overview
