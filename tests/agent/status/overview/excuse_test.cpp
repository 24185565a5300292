#include "agent/status/overview/excuse.hpp"

#include "agent/status/overview/picture.hpp"
#include "agent/status/overview/service_sum.hpp"
#include "tests/support/now_at.hpp"
#include "tests/support/publications.hpp"

#include <gtest/gtest.h>

namespace agent::overview {
namespace {

// The service "web", with its instances web-1, web-2 … on host1.
class ExcuseTest : public testing::Test {
protected:
    void show(const catalog::ServiceView& service) {
        auto step = support::publication(5);
        step.nodes = {{.after = host}};
        step.services = {{.after = std::make_shared<const catalog::ServiceView>(service)}};
        picture.apply(step);
    }
    void show(const std::vector<support::Instance>& instances) {
        show(*support::make_service("web", instances));
    }
    void permit(gate::Permit permit, const std::string& on = "host1") {
        permit.holder = "job 7";
        permit.by = "ann";
        permit.until_ms = 5000;
        picture.apply(gate::PlannedWork{{std::make_shared<const gate::HostPermits>(
            gate::HostPermits{on, {std::move(permit)}})}});
    }
    // The first instance starts.
    [[nodiscard]] catalog::ServiceView starting(const Check& check) const {
        auto service = *support::make_service("web", {failing, good});
        support::change_record(support::edit(service)->at(0),
                               [&](auto& record) { record.checks = {check}; });
        support::edit(service)->at(0).set(catalog::Reason::starting);
        return service;
    }

    std::shared_ptr<const catalog::NodeView> host = support::make_node("host1", "10.0.0.1");
    support::Instance good{.node = host};
    support::Instance failing{.node = host, .health = Health::critical};
    std::int64_t now_ms = 1000;
    std::chrono::milliseconds clock_step{0};
    Picture picture{{}, [this] { return support::now_at(now_ms, clock_step); }};
};

TEST_F(ExcuseTest, a_start_that_cannot_be_reached_is_not_under_way) {
    Check reach;
    reach.definition.id = std::string(reach_check_prefix) + "web-1";
    reach.status.health = Health::critical;
    reach.status.output = "why";
    EXPECT_FALSE(sum_up(starting(reach), {}, {}, {}, support::now_at(1'000'000)).is_under_way);
    EXPECT_TRUE(sum_up(starting(reach), {}, {}, {}, support::now_at(1'000'000)).has_failed_start);

    reach.definition.start_period = std::chrono::seconds(30);
    EXPECT_TRUE(sum_up(starting(reach), {}, {}, {}, support::now_at(1'000'000)).is_under_way);
    EXPECT_FALSE(sum_up(starting(reach), {}, {}, {}, support::now_at(1'000'000)).has_failed_start);
}

TEST_F(ExcuseTest, planned_work_is_no_problem_until_its_deadline) {
    show({failing, good});
    EXPECT_FALSE(picture.look().is_well());
    permit({.instances = {{"web", "web-1"}}});

    const auto overview = picture.look();
    EXPECT_TRUE(overview.is_well());
    ASSERT_EQ(overview.on_purpose.size(), 1U);
    EXPECT_EQ(overview.on_purpose[0].why, "job 7 by ann");
    EXPECT_EQ(overview.on_purpose[0].until_ms, 5000);
    EXPECT_FALSE(picture.take_deadline());

    now_ms = 5000;
    EXPECT_EQ(picture.look().wrong.size(), 1U);
    EXPECT_TRUE(picture.take_deadline());
}

TEST_F(ExcuseTest, the_lease_of_a_restart_is_not_shown_as_its_end) {
    permit({.work = gate::Work::restart, .instances = {{"web", "web-1"}}});
    show({good, good});
    EXPECT_EQ(picture.look().on_purpose.at(0).until_ms, 0);
    show({failing, good});
    EXPECT_EQ(picture.look().on_purpose.at(0).until_ms, 0);

    now_ms = 5000;
    EXPECT_FALSE(picture.look().is_well());
}

TEST_F(ExcuseTest, a_drain_is_listed_with_its_author_beside_a_fault) {
    auto web = *support::make_service("web", {failing, {.node = host, .draining = true}, good});
    support::change_record(support::edit(web)->at(1),
                           [](auto& record) { record.drain = Drain{.reason = "", .by = "ann"}; });
    show(web);

    const auto overview = picture.look();
    EXPECT_EQ(overview.wrong.at(0).instance, "web-1");
    ASSERT_EQ(overview.on_purpose.size(), 1U);
    EXPECT_EQ(overview.on_purpose[0].instance, "web-2");
    EXPECT_TRUE(overview.on_purpose[0].why.ends_with("ann"));
}

TEST_F(ExcuseTest, a_permit_hides_no_other_fault_and_repair_hides_none) {
    show({failing, failing, good});
    permit({.instances = {{"web", "web-1"}}});
    EXPECT_EQ(picture.look().wrong.at(0).instance, "web-2");

    show({failing, good});
    permit({.work = gate::Work::repair, .instances = {{"web", "web-1"}}});
    EXPECT_EQ(picture.look().wrong.size(), 1U);
    EXPECT_TRUE(picture.look().on_purpose.empty());
}

TEST_F(ExcuseTest, a_service_that_is_down_on_purpose_is_named_but_no_problem) {
    const auto is_named = [this] {
        const auto overview = picture.look();
        return overview.wrong.empty() && overview.on_purpose.size() == 1 && !overview.is_well() &&
               overview.text.starts_with("web ");
    };
    show({{.node = host, .draining = true}});
    EXPECT_TRUE(is_named());

    permit({.instances = {{"web", "web-1"}}});
    show({failing});
    EXPECT_TRUE(is_named());
    show(std::vector<support::Instance>());
    EXPECT_TRUE(is_named());
    EXPECT_TRUE(picture.look({.sees_service = [](auto) { return false; }}).on_purpose.empty());
}

TEST_F(ExcuseTest, a_host_may_be_away_for_its_reboot) {
    bulletins::Bulletins told;
    told.hosts.absent = {{.node = "host2", .why = bulletins::Absence::lost}};
    picture.apply(told);
    show({good});
    permit({.is_whole_host = true, .reboots = true}, "host2");

    EXPECT_TRUE(picture.look().is_well());
    EXPECT_EQ(picture.look().on_purpose.size(), 1U);
    now_ms = 5000;
    EXPECT_FALSE(picture.look().is_well());
}

TEST_F(ExcuseTest, a_host_that_stays_up_may_lack_its_agent_only_for_a_moment) {
    bulletins::Bulletins told;
    told.hosts.absent = {{.node = "up", .why = bulletins::Absence::stopped, .stays_up = true},
                         {.node = "off", .why = bulletins::Absence::stopped}};
    picture.apply(told);
    show({good});
    EXPECT_TRUE(picture.look().is_well());

    now_ms = std::chrono::milliseconds(agent_stop_lasts_max).count();
    EXPECT_TRUE(picture.take_deadline());
    const auto overview = picture.look();
    ASSERT_EQ(overview.wrong.size(), 1U);
    EXPECT_EQ(overview.wrong[0].name, "up");
    EXPECT_EQ(overview.wrong[0].problem, agent_is_stopped);
}

TEST_F(ExcuseTest, a_service_that_this_host_has_given_up_is_named_until_its_host_is_back) {
    const auto lost = support::make_node("host2", "10.0.0.2");
    show({{.node = lost, .hold = catalog::Hold::last}});
    show(std::vector<support::Instance>());
    EXPECT_EQ(picture.look().wrong.at(0).level, Level::down);
    EXPECT_EQ(picture.look().down, 1U);

    auto step = support::publication(6);
    step.nodes = {{.after = lost}};
    picture.apply(step);
    EXPECT_TRUE(picture.look().is_well());
}

TEST_F(ExcuseTest, a_start_lasts_as_long_as_the_checks_say) {
    Check check;
    check.definition.kind = CheckKind::tcp;
    check.status.output = "connection refused";
    show(starting(check));
    EXPECT_TRUE(picture.look().is_well());
    now_ms = std::chrono::milliseconds(start_lasts_min).count();
    EXPECT_TRUE(picture.look().wrong.at(0).is_under_way);

    check.definition.start_period = std::chrono::minutes(2);
    show(starting(check));
    EXPECT_EQ(picture.look().on_purpose.at(0).until_ms, 120'000);

    check.definition.kind = CheckKind::ttl;
    show(starting(check));
    EXPECT_FALSE(picture.look().is_well()) << "it has reported a failure";
}

TEST_F(ExcuseTest, a_start_keeps_its_length_and_its_age_when_the_clock_steps) {
    for (const auto step : {support::one_day, -support::one_day}) {
        Check check;
        check.definition.kind = CheckKind::tcp;
        auto web = starting(check);
        support::edit(web)->at(0).since_ms = now_ms + clock_step.count();
        support::edit(web)->at(0).changed_at = support::coarse_at(now_ms);
        show(web);

        clock_step += step;
        now_ms += 14'000;
        EXPECT_EQ(picture.look().on_purpose.at(0).until_ms, now_ms + clock_step.count() + 1000);

        now_ms += 1000;
        EXPECT_EQ(picture.look().wrong.at(0).since_ms, now_ms + clock_step.count() - 15'000);
    }
}

TEST_F(ExcuseTest, the_stop_of_an_agent_counts_from_when_it_is_seen_whatever_the_clocks_say) {
    show({good});
    now_ms += 60'000;
    bulletins::Bulletins told;
    told.hosts.absent = {{.node = "up",
                          .why = bulletins::Absence::stopped,
                          .since_ms = -support::one_day.count(),
                          .stays_up = true}};
    picture.apply(told);

    clock_step = support::one_day;
    now_ms += 9'000;
    picture.apply(told);
    EXPECT_TRUE(picture.look().is_well());

    clock_step = -support::one_day;
    now_ms += 1000;
    EXPECT_EQ(picture.look().wrong.at(0).problem, agent_is_stopped);
}

TEST_F(ExcuseTest, a_problem_keeps_its_age_over_several_steps_of_the_clock) {
    const auto age_ms = [this](std::size_t line) {
        return now_ms + clock_step.count() - picture.look().wrong.at(line).since_ms;
    };
    show({good});
    OwnState own{.node = "host1", .problems = {{.name = "old", .text = "a", .since_ms = now_ms}}};
    picture.apply(own);

    now_ms += 5000;
    clock_step = -support::one_day;
    own.problems.push_back({.name = "new", .text = "b", .since_ms = now_ms + clock_step.count()});
    picture.apply(own);
    now_ms += 2000;
    EXPECT_EQ(age_ms(0), 7000);
    EXPECT_EQ(age_ms(1), 2000);

    clock_step = support::one_day;
    EXPECT_EQ(age_ms(0), 7000);
    EXPECT_EQ(age_ms(1), 2000);
}

TEST_F(ExcuseTest, a_unit_may_restart_for_a_while_unless_it_has_failed) {
    Check check;
    check.definition.kind = CheckKind::systemd;
    for (const auto* failure : {"deactivating: signal 9", "activating: auto-restart", "inactive"}) {
        check.status.output = failure;
        show(starting(check));
        EXPECT_FALSE(picture.look().is_well()) << failure;
    }
    for (const auto* transition : {"deactivating", "waiting to start", "activating"}) {
        check.status.output = transition;
        show(starting(check));
        EXPECT_TRUE(picture.look().is_well()) << transition;
    }
    now_ms = std::chrono::milliseconds(transition_lasts_max).count();
    EXPECT_FALSE(picture.look().is_well());
}

}  // namespace
}  // namespace agent::overview
