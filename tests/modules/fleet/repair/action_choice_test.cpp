#include "modules/fleet/repair/action_choice.hpp"

#include <gtest/gtest.h>

namespace agent::repair {
namespace {

using bulletins::FindingKind;

config::Repairable web_with(std::vector<config::RepairRule> rules) {
    return {"web", "web", "web.service", {"http"}, std::move(rules)};
}

Condition condition_in(const std::string& state, CheckStatus status, bool was_stopped = false) {
    host::Unit unit;
    unit.active_state = state;
    unit.was_stopped = was_stopped;
    const Check check{{}, std::move(status)};
    return assess(web_with({}), {{check}, &unit}).condition;
}

std::string action_for(const config::Repairable& repairable, FindingKind finding) {
    return choose_action(repairable, {.failed_checks = {"http"}}, finding, {}).action;
}

TEST(ChosenAction, only_what_nobody_else_looks_after_is_ill) {
    const CheckStatus failing{Health::critical, "refused"};

    EXPECT_EQ(condition_in("active", {Health::warning, "slow"}), Condition::well);
    EXPECT_EQ(condition_in("active", failing), Condition::ill);
    EXPECT_EQ(condition_in("failed", failing), Condition::ill);
    EXPECT_EQ(condition_in("active", {Health::critical, ""}), Condition::busy);
    EXPECT_EQ(condition_in("activating", failing), Condition::busy);
    EXPECT_EQ(condition_in("inactive", failing), Condition::left);
    EXPECT_EQ(condition_in("failed", failing, true), Condition::left);
    EXPECT_EQ(assess({}, {.has_full_disk = true}).condition, Condition::ill);
    EXPECT_EQ(assess({}, {.is_drained = true, .has_full_disk = true}).condition, Condition::left);
}

TEST(ChosenAction, each_finding_gets_the_action_that_can_help) {
    const auto both = web_with({{"web", "", "clean"}, {"web", "", "restart"}});

    EXPECT_EQ(action_for(both, FindingKind::process_ended), "restart");
    EXPECT_EQ(action_for(both, FindingKind::hung), "restart");
    EXPECT_EQ(action_for(both, FindingKind::disk_full), "clean");
    EXPECT_EQ(action_for(both, FindingKind::port_blocked), "");
    EXPECT_EQ(action_for(both, FindingKind::check_failed), "");
    EXPECT_EQ(action_for(web_with({{"web", "", "restart"}}), FindingKind::disk_full), "");
}

TEST(ChosenAction, a_rule_of_a_check_acts_when_that_check_fails) {
    EXPECT_EQ(action_for(web_with({{"web", "http", "restart"}}), FindingKind::check_failed),
              "restart");
    EXPECT_EQ(action_for(web_with({{"web", "ttl", "restart"}}), FindingKind::check_failed), "");
}

TEST(ChosenAction, an_instance_whose_port_nobody_has_is_repaired_like_an_ended_one) {
    const auto web = web_with({{"web", "", "start"}});

    EXPECT_EQ(choose_action(web, {}, FindingKind::check_failed, {.is_port_unused = true}).action,
              "start");
    EXPECT_EQ(choose_action(web, {}, FindingKind::check_failed, {}).action, "");
}

TEST(ChosenAction, a_timeout_alone_does_not_prove_that_a_process_hangs) {
    const auto web = web_with({{"web", "", "restart"}});

    EXPECT_FALSE(choose_action(web, {}, FindingKind::hung, {.is_late = true}).is_evident);
    EXPECT_TRUE(choose_action(web, {}, FindingKind::hung, {.has_queue = true}).is_evident);
}

TEST(ChosenAction, the_network_or_half_of_the_hosts_suggest_a_common_cause) {
    EXPECT_EQ(find_common_cause({{.kind = FindingKind::hung}}, 4, 10), "");
    EXPECT_EQ(find_common_cause({}, 1, 1), "");
    EXPECT_NE(find_common_cause({}, 5, 10), "");
    EXPECT_NE(find_common_cause({{.kind = FindingKind::own_network}}, 1, 10), "");
    EXPECT_EQ(find_common_cause({{.kind = FindingKind::network_part, .ended_ms = 1}}, 1, 10), "");
}

}  // namespace
}  // namespace agent::repair
