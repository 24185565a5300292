#include "agent/status/overview/missing_roles.hpp"

#include "agent/base/model/check.hpp"
#include "agent/base/model/service.hpp"
#include "agent/base/model/tag_check.hpp"
#include "agent/cluster/sites/site.hpp"
#include "agent/discovery/catalog/abroad.hpp"
#include "agent/discovery/catalog/instance_view.hpp"
#include "agent/discovery/catalog/views.hpp"
#include "agent/discovery/gate/permit.hpp"
#include "agent/discovery/gate/planned_work.hpp"
#include "agent/status/overview/overview.hpp"
#include "agent/status/overview/picture.hpp"
#include "agent/status/overview/service_sum.hpp"
#include "tests/support/now_at.hpp"
#include "tests/support/publications.hpp"

#include <gtest/gtest.h>

#include <chrono>
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

namespace agent::overview {
namespace {

// Every instance of the service "db" has a check for `tag`, which runs every two seconds.
class MissingRolesTest : public testing::Test {
protected:
    [[nodiscard]] std::shared_ptr<const catalog::ServiceView>
    db(const std::vector<support::Instance>& instances) const {
        auto view = *support::make_service("db", instances);
        for (auto& instance : support::edit(view)) {
            support::change_record(instance, [&](InstanceRecord& record) {
                Check check;
                check.definition.tag = tag;
                check.definition.interval = std::chrono::seconds(2);
                const auto health =
                    record.service.tags.empty() ? Health::critical : Health::passing;
                check.status = shown_status(check.definition, {health, {}});
                record.checks = {check};
            });
        }
        return std::make_shared<const catalog::ServiceView>(view);
    }
    Overview show(const std::shared_ptr<const catalog::ServiceView>& view) {
        auto step = support::publication(5);
        step.services = {{.after = view}};
        picture.apply(step);
        return picture.look();
    }

    std::string tag = "Primary";
    std::shared_ptr<const catalog::NodeView> host = support::make_node("host1", "10.0.0.1");
    support::Instance primary{.node = host, .tags = {"primary"}};
    support::Instance replica{.node = host};
    gate::Permit permit{.instances = {{"db", "db"}}, .until_ms = 1'000'000};
    gate::PlannedWork job{
        {std::make_shared<gate::HostPermits>(gate::HostPermits{"host1", {permit}})}};
    std::int64_t now_ms = 100'000;
    std::chrono::milliseconds clock_step{0};
    Picture picture{{}, [this] { return support::now_at(now_ms, clock_step); }};
};

TEST_F(MissingRolesTest, a_role_may_move_for_one_interval_and_is_then_a_problem) {
    EXPECT_TRUE(show(db({primary, replica})).is_well());
    EXPECT_TRUE(show(db({replica, replica})).wrong.empty());
    EXPECT_EQ(picture.look().on_purpose.at(0).until_ms, 105'000);

    now_ms = 105'000;
    EXPECT_TRUE(picture.take_deadline());
    const auto overview = show(db({replica, replica, replica}));
    ASSERT_EQ(overview.wrong.size(), 1U);
    EXPECT_EQ(overview.wrong[0].level, Level::down);
    EXPECT_EQ(overview.wrong[0].serving, 0U);
    EXPECT_EQ(overview.wrong[0].since_ms, 100'000);
    EXPECT_EQ(overview.text, "db has no primary.");
    EXPECT_FALSE(picture.is_well("db"));
    EXPECT_EQ(picture.find("db").value().level, Level::down);
    EXPECT_EQ(picture.find("db").value().serving, 0U);
    EXPECT_EQ(picture.count_serving("db"), 3U);
    EXPECT_TRUE(picture.look({.sees_service = [](auto) { return false; }}).is_well());

    EXPECT_TRUE(show(db({replica, primary})).is_well());
}

TEST_F(MissingRolesTest, such_a_service_counts_once_and_as_down) {
    const support::Instance failed{.node = host, .health = Health::critical};
    const support::Instance drained{.node = host, .draining = true};
    for (const auto& other : {replica, failed, drained}) {
        const auto overview = show(db({replica, other}));
        EXPECT_EQ(overview.down, 1U);
        EXPECT_EQ(overview.few + overview.trouble + overview.off, 0U);
    }

    const auto both = show(support::make_service("web", {failed}));
    EXPECT_EQ(both.down, 2U);
    EXPECT_TRUE(both.text.starts_with("web has ")) << both.text;
}

TEST_F(MissingRolesTest, a_new_service_has_time_to_find_its_primary) {
    now_ms = 14'000;
    EXPECT_TRUE(show(db({replica})).wrong.empty());
    now_ms = 15'000;
    EXPECT_EQ(picture.look().wrong.size(), 1U);
}

TEST_F(MissingRolesTest, the_time_after_a_restart_keeps_its_length_when_the_clock_steps) {
    show(db({primary, replica}));
    show(db({replica}));
    now_ms += 7'200'000;
    auto restarted = *db({replica});
    support::edit(restarted)->at(0).changed_at = support::coarse_at(now_ms);
    show(std::make_shared<const catalog::ServiceView>(restarted));

    clock_step = support::one_day;
    now_ms += 14'000;
    EXPECT_TRUE(picture.look().wrong.empty());
    clock_step = -support::one_day;
    now_ms += 1000;
    EXPECT_EQ(picture.look().wrong.size(), 1U);
}

TEST_F(MissingRolesTest, the_time_for_a_move_keeps_its_length_when_the_clock_steps) {
    show(db({primary}));
    show(db({replica}));

    clock_step = support::one_day;
    now_ms += 4000;
    EXPECT_EQ(picture.look().on_purpose.at(0).until_ms, now_ms + clock_step.count() + 1000);
    clock_step = -support::one_day;
    now_ms += 1000;
    EXPECT_EQ(picture.look().wrong.at(0).since_ms, now_ms + clock_step.count() - 5000);
}

TEST_F(MissingRolesTest, a_failed_primary_is_a_problem_at_once_and_a_drained_one_never) {
    show(db({primary, replica}));
    primary.health = Health::critical;
    EXPECT_EQ(show(db({primary, replica})).wrong.at(0).problem, role_is_unclear);
    EXPECT_EQ(show(db({primary})).wrong.size(), 1U) << "the service is down, and says so once";

    primary.health = Health::passing;
    primary.draining = true;
    now_ms += 1'000'000;
    const auto drained = show(db({primary, replica}));
    EXPECT_TRUE(drained.wrong.empty());
    EXPECT_FALSE(drained.is_well());

    now_ms += 60'000;
    primary.tags.clear();
    EXPECT_TRUE(show(db({primary, replica})).wrong.empty()) << "the switch after the drain";
    now_ms += 5'000;
    EXPECT_EQ(picture.look().wrong.size(), 1U);
}

TEST_F(MissingRolesTest, planned_work_excuses_only_a_role_that_was_not_overdue_when_it_began) {
    const auto lose_primary_before_job = [&](std::int64_t by_ms) {
        picture.apply(gate::PlannedWork());
        show(db({primary, replica}));
        show(db({replica, replica}));
        now_ms += by_ms;
        picture.apply(job);
        now_ms += 60'000;
    };

    lose_primary_before_job(5'000);
    EXPECT_EQ(picture.look().wrong.size(), 1U);
    EXPECT_EQ(show(db({replica})).wrong.size(), 1U) << "the job has stopped an instance";

    lose_primary_before_job(4'000);
    EXPECT_TRUE(picture.look().wrong.empty());
    picture.apply(job);
    EXPECT_TRUE(picture.look().wrong.empty()) << "the same work goes on";
}

TEST_F(MissingRolesTest, a_later_job_is_no_excuse_on_an_agent_that_started_without_a_primary) {
    picture.apply(gate::PlannedWork());
    ASSERT_EQ(show(db({replica, replica})).wrong.size(), 1U);
    picture.apply(job);
    EXPECT_EQ(picture.look().wrong.size(), 1U);
}

TEST_F(MissingRolesTest, a_job_is_an_excuse_on_an_agent_that_started_during_it) {
    show(db({replica, replica}));
    picture.apply(job);
    EXPECT_TRUE(picture.look().wrong.empty());
}

TEST_F(MissingRolesTest, the_report_of_an_older_agent_does_not_outlast_a_switch) {
    NodeRecord old;
    old.problems = {{.name = role_is_unclear,
                     .text = "no instance on any host has the tag primary",
                     .service = "db"}};
    auto step = support::publication(4);
    step.nodes = {{.after = support::make_node("old", "", old)}};
    picture.apply(step);

    EXPECT_TRUE(show(db({replica, primary})).is_well());
}

TEST_F(MissingRolesTest, other_tags_may_be_absent_and_a_role_ends_with_its_checks) {
    EXPECT_FALSE(show(db({replica})).is_well());
    tag = "replica";
    EXPECT_TRUE(show(db({replica})).is_well());

    tag = "leader";
    EXPECT_FALSE(show(db({replica})).is_well());
    EXPECT_TRUE(show(db({})).is_well());
}

TEST_F(MissingRolesTest, a_primary_in_another_site_counts_if_the_name_leads_there) {
    const auto home = db({replica});
    catalog::Abroad abroad{.here = home};
    abroad.parts.push_back(
        {.site = "west", .instances = db({primary})->instances, .standing = {.place = 1}});
    MissingRoles roles;
    const auto is_missing = [&] {
        roles.apply({.after = catalog::make_whole("db", abroad)},
                    home.get(),
                    {.where = {catalog::Scope::plain}},
                    support::now_at(now_ms));
        return roles.all().contains("DB");
    };

    EXPECT_TRUE(is_missing());
    abroad.rule = sites::FailoverRule();
    EXPECT_FALSE(is_missing());
}

}  // namespace
}  // namespace agent::overview
