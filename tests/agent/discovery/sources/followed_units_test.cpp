#include "agent/discovery/sources/followed_units.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace {

using testing::HasSubstr;

using agent::CheckStatus;
using agent::Health;
using agent::host::Unit;

constexpr const char* web = "web.service";

agent::config::UnitDeclaration declaration(std::uint16_t port, const std::string& id = "web") {
    agent::ServiceDefinition service;
    service.name = "web";
    service.id = id;
    service.unit = web;
    service.port = port;
    return {service, {}};
}

Unit state(const std::string& active_state, const std::string& name = web) {
    Unit unit;
    unit.name = name;
    unit.active_state = active_state;
    return unit;
}

Unit ended(const std::string& active_state, const std::string& result, int exit_status) {
    auto unit = state(active_state);
    unit.result = result;
    unit.exit_status = exit_status;
    return unit;
}

std::vector<std::string> ids(const agent::sources::UnitOrders& orders) {
    std::vector<std::string> found;
    for (const auto& service : orders.to_register) found.push_back(service.id);
    return found;
}

using Ids = std::vector<std::string>;

// With the check that the service has once it is registered.
class FollowedUnits : public testing::Test {
protected:
    FollowedUnits() {
        agent::CheckDefinition check;
        check.id = "systemd:web";
        check.kind = agent::CheckKind::systemd;
        check.systemd = web;
        units_.set_checks({{check, {}}});
    }

    CheckStatus change(const Unit& unit) {
        units_.change(unit);
        orders_ = units_.take_orders();
        return orders_.statuses["systemd:web"];
    }

    agent::sources::FollowedUnits units_;
    agent::sources::UnitOrders orders_;
};

TEST_F(FollowedUnits, a_refused_section_is_a_problem_while_its_unit_runs) {
    agent::config::UnitDeclaration refused;
    refused.fault = "web.service:7: unknown key";

    units_.load(state("inactive"), refused);
    EXPECT_EQ(units_.problems().at(0).severity, agent::Severity::notice);
    change(state("active"));
    EXPECT_EQ(units_.problems().at(0).severity, agent::Severity::problem);

    units_.load(state("active"), declaration(80));
    EXPECT_TRUE(units_.problems().empty());
}

TEST_F(FollowedUnits, a_service_stays_while_repair_holds_its_unit) {
    units_.load(state("active"), declaration(80));
    units_.hold(web, true);

    EXPECT_EQ(change(state("inactive")).health, Health::critical);
    EXPECT_TRUE(orders_.to_deregister.empty());
    units_.unload(web);
    EXPECT_TRUE(units_.take_orders().to_deregister.empty());

    units_.hold(web, false);
    EXPECT_THAT(units_.take_orders().to_deregister, testing::ElementsAre("web"));
}

TEST_F(FollowedUnits, a_unit_that_has_never_been_active_may_be_repaired) {
    auto declared = declaration(80);
    declared.repairs = {{"web", "", "restart"}};
    units_.load(state("failed"), declared);

    const auto found = units_.list_repairables({});

    ASSERT_EQ(found.size(), 1U);
    EXPECT_EQ(found[0].unit, web);
    EXPECT_EQ(found[0].checks, Ids{"systemd:web"});
}

TEST_F(FollowedUnits, a_service_is_registered_when_its_unit_is_active) {
    units_.load(state("inactive"), declaration(80));
    EXPECT_EQ(ids(units_.take_orders()), Ids{});
    change(state("activating"));
    EXPECT_EQ(ids(orders_), Ids{});

    EXPECT_EQ(change(state("active")), (CheckStatus{Health::passing, ""}));

    ASSERT_EQ(ids(orders_), Ids{"web"});
    const auto& check = orders_.to_register[0].checks.at(0);
    EXPECT_EQ(check.systemd, web);
    EXPECT_EQ(check.initial_status, Health::passing);
    change(state("active"));
    EXPECT_EQ(ids(orders_), Ids{}) << "once is enough";
}

TEST_F(FollowedUnits, a_unit_that_stops_is_out_first_and_then_gone) {
    units_.load(state("active"), declaration(80));

    EXPECT_EQ(change(state("deactivating")), (CheckStatus{Health::critical, "deactivating"}));
    EXPECT_TRUE(orders_.to_deregister.empty());

    change(state("inactive"));
    EXPECT_EQ(orders_.to_deregister, std::set<std::string>{"web"});
}

TEST_F(FollowedUnits, a_restart_by_order_reads_unlike_one_after_the_process_has_ended) {
    units_.load(state("active"), declaration(80));
    auto ordered = state("inactive");
    ordered.has_job = true;
    auto by_itself = state("activating");
    by_itself.awaits_restart = true;

    EXPECT_EQ(change(ordered), (CheckStatus{Health::critical, "waiting to start"}));
    EXPECT_EQ(change(by_itself), (CheckStatus{Health::critical, "activating: auto-restart"}));
}

TEST_F(FollowedUnits, only_a_unit_that_has_failed_since_its_last_start_leaves_with_a_failure) {
    units_.load(state("active"), declaration(80));
    change(ended("failed", "exit-code", 3));
    change(state("inactive"));
    EXPECT_TRUE(orders_.failures.contains("web"));

    change(state("active"));
    change(state("inactive"));
    EXPECT_TRUE(orders_.to_deregister.contains("web"));
    EXPECT_TRUE(orders_.failures.empty());
}

TEST_F(FollowedUnits, a_unit_that_has_not_come_back_with_its_host_leaves_with_a_failure) {
    units_.restore(*declaration(80).service);
    units_.listed();
    EXPECT_TRUE(units_.take_orders().failures.contains("web"));
}

TEST_F(FollowedUnits, a_unit_that_has_ended_stays_while_it_may_restart) {
    units_.load(state("active"), declaration(80));
    auto exited = state("inactive");
    exited.may_restart = true;

    EXPECT_EQ(change(exited).health, Health::critical);
    EXPECT_TRUE(orders_.to_deregister.empty());
}

TEST_F(FollowedUnits, a_failed_unit_loses_a_service_that_is_no_longer_declared) {
    units_.load(state("active"), declaration(80));
    change(state("failed"));
    EXPECT_TRUE(orders_.to_deregister.empty());

    units_.load(state("failed"), {});

    EXPECT_THAT(units_.take_orders().to_deregister, testing::ElementsAre("web"));
}

TEST_F(FollowedUnits, a_withdrawn_service_comes_back) {
    units_.load(state("active"), declaration(80));
    units_.hold(web, true);
    units_.unload(web);
    units_.load(state("inactive"), declaration(80));
    units_.hold(web, false);
    units_.take_orders();

    change(state("active"));

    EXPECT_EQ(ids(orders_), Ids{"web"});
}

TEST_F(FollowedUnits, a_unit_that_is_about_to_start_again_stays) {
    units_.load(state("active"), declaration(80));
    auto restarting = ended("inactive", "exit-code", 0);
    restarting.has_job = true;

    EXPECT_EQ(change(restarting), (CheckStatus{Health::critical, "inactive: exit-code"}));
    EXPECT_TRUE(orders_.to_deregister.empty());

    change(state("inactive"));
    EXPECT_EQ(orders_.to_deregister, std::set<std::string>{"web"}) << "its job was cancelled";
}

TEST_F(FollowedUnits, a_restart_registers_it_again) {
    units_.load(state("active"), declaration(80));
    change(state("deactivating"));

    EXPECT_EQ(change(state("active")).health, Health::passing);

    EXPECT_EQ(ids(orders_), Ids{"web"}) << "somebody may have deregistered it";
}

TEST_F(FollowedUnits, each_start_is_told_once_even_if_the_stop_was_not_reported) {
    using Started = std::map<std::string, std::uint64_t>;
    auto unit = state("active");
    units_.load(unit, declaration(80));
    EXPECT_EQ(units_.take_orders().started, Started{}) << "it ran before the agent";

    change(state("deactivating"));
    unit.started_us = 7;
    change(unit);
    EXPECT_EQ(orders_.started, (Started{{"web", 7}}));
    change(unit);
    EXPECT_EQ(orders_.started, Started{});
    unit.started_us = 8;
    change(unit);
    EXPECT_EQ(orders_.started, (Started{{"web", 8}}));
}

TEST_F(FollowedUnits, a_start_is_told_for_a_service_that_only_has_a_check_of_the_unit) {
    agent::CheckDefinition check;
    check.service_id = "db";
    check.kind = agent::CheckKind::systemd;
    check.systemd = "postgresql.service";
    units_.set_checks({{check, {}}});
    units_.listed();

    units_.load(state("active", check.systemd), {});

    EXPECT_TRUE(units_.take_orders().started.contains("db"));
}

TEST_F(FollowedUnits, a_failure_is_told_with_its_reason) {
    units_.load(state("active"), declaration(80));

    EXPECT_EQ(change(ended("failed", "exit-code", 3)),
              (CheckStatus{Health::critical, "failed: exit-code 3"}));
    ASSERT_EQ(orders_.complaints.size(), 1U);
    EXPECT_THAT(orders_.complaints[0], HasSubstr("exit-code 3"));
    EXPECT_EQ(change(ended("activating", "timeout", 0)),
              (CheckStatus{Health::critical, "activating: timeout"}));
    EXPECT_TRUE(orders_.to_deregister.empty());
}

TEST_F(FollowedUnits, a_unit_that_fails_all_the_time_is_told_less_and_less) {
    units_.load(state("active"), declaration(80));
    units_.take_orders();
    std::size_t complaints = 0;

    for (int i = 0; i < 1000; ++i) {
        change(ended("activating", "signal", 11));
        complaints += orders_.complaints.size();
        change(state("active"));
    }

    EXPECT_EQ(complaints, 10U);
}

TEST_F(FollowedUnits, each_instance_of_a_pattern_has_its_service) {
    agent::ServiceDefinition rule;
    rule.name = "shop";
    rule.unit = "web@*.service";
    rule.port = 80;
    rule.tags = {"nr-%i"};
    agent::complete(rule);
    units_.set_rules({rule});

    units_.load(state("active", "web@1.service"), {});
    units_.load(state("active", "web@2.service"), {});
    units_.load(state("active", "other@2.service"), {});

    const auto orders = units_.take_orders();
    EXPECT_EQ(ids(orders), (Ids{"web@1", "web@2"}));
    EXPECT_EQ(orders.to_register[1].tags, Ids{"nr-2"});
    EXPECT_EQ(orders.to_register[1].unit, "web@2.service");
    units_.set_rules({});
    EXPECT_EQ(units_.take_orders().to_deregister, (std::set<std::string>{"web@1", "web@2"}));
}

TEST_F(FollowedUnits, an_id_belongs_to_the_first_unit) {
    units_.load(state("active"), declaration(80));
    units_.load(state("active", "b.service"), declaration(81));

    const auto orders = units_.take_orders();
    EXPECT_EQ(ids(orders), Ids{"web"});
    ASSERT_EQ(orders.complaints.size(), 1U);
    EXPECT_THAT(orders.complaints[0], HasSubstr("b.service"));
    EXPECT_THAT(orders.complaints[0], HasSubstr("web.service"));
    units_.unload("b.service");
    EXPECT_TRUE(units_.take_orders().to_deregister.empty());
}

TEST_F(FollowedUnits, an_id_that_is_given_up_goes_to_the_unit_that_waits_for_it) {
    agent::ServiceDefinition service = *declaration(80).service;
    service.unit = "old.service";
    units_.set_rules({service});
    units_.load(state("active", "old.service"), {});
    units_.load(state("active", "new.service"), {});
    units_.take_orders();

    service.unit = "new.service";
    units_.set_rules({service});
    const auto orders = units_.take_orders();

    ASSERT_EQ(ids(orders), Ids{"web"});
    EXPECT_EQ(orders.to_register.front().unit, "new.service");
}

TEST_F(FollowedUnits, a_port_that_another_unit_has_is_told) {
    units_.load(state("active"), declaration(80));
    units_.load(state("active", "b.service"), declaration(80, "b"));

    const auto orders = units_.take_orders();
    EXPECT_EQ(ids(orders), (Ids{"web", "b"}));
    ASSERT_EQ(orders.complaints.size(), 1U);
    EXPECT_THAT(orders.complaints[0], HasSubstr("port 80"));
    EXPECT_THAT(orders.complaints[0], HasSubstr("web.service"));
}

TEST_F(FollowedUnits, a_port_that_is_not_declared_must_be_found) {
    units_.load(state("active"), declaration(0));
    auto orders = units_.take_orders();
    EXPECT_EQ(orders.without_port, std::set<std::string>{web});
    EXPECT_EQ(ids(orders), Ids{});
    EXPECT_EQ(orders.statuses["systemd:web"].health, Health::critical);

    EXPECT_FALSE(units_.take_ports(web, {}));
    EXPECT_FALSE(units_.take_ports(web, {8080}));
    EXPECT_TRUE(units_.take_ports(web, {8080}));

    orders = units_.take_orders();
    ASSERT_EQ(ids(orders), Ids{"web"});
    EXPECT_EQ(orders.to_register[0].port, 8080);
    EXPECT_EQ(orders.statuses["systemd:web"].health, Health::passing);
}

TEST_F(FollowedUnits, several_ports_are_told_and_none_is_guessed) {
    units_.load(state("active"), declaration(0));
    units_.take_ports(web, {80});
    units_.take_ports(web, {80, 443});
    EXPECT_TRUE(units_.take_ports(web, {80, 443}));

    const auto orders = units_.take_orders();
    EXPECT_EQ(ids(orders), Ids{});
    change(state("active"));
    EXPECT_TRUE(orders_.without_port.empty()) << "the search is over";
    ASSERT_EQ(orders.complaints.size(), 1U);
    EXPECT_THAT(orders.complaints[0], HasSubstr("80, 443"));
    EXPECT_THAT(orders.complaints[0],
                HasSubstr("'roster register --unit web.service --port PORT'"));
}

TEST_F(FollowedUnits, a_port_that_was_found_stays_whatever_else_opens_or_closes) {
    const auto settle = [&](const std::set<std::uint16_t>& ports) {
        units_.take_ports(web, ports);
        EXPECT_TRUE(units_.take_ports(web, ports));
        return units_.take_orders();
    };
    units_.load(state("active"), declaration(0));
    EXPECT_EQ(settle({8080}).to_register.at(0).port, 8080);
    EXPECT_TRUE(units_.problems().empty());

    EXPECT_EQ(ids(settle({8005, 8080})), Ids{});
    EXPECT_EQ(units_.problems().at(0).name, "unit_port_doubtful");
    EXPECT_EQ(ids(settle({8005})), Ids{});
    EXPECT_EQ(ids(settle({})), Ids{});
    EXPECT_TRUE(units_.problems().empty());

    units_.unload(web);
    units_.load(state("active"), declaration(0));
    EXPECT_EQ(settle({8005, 8080}).to_register.at(0).port, 8080);
    units_.load(state("active"), declaration(8080));
    EXPECT_TRUE(units_.problems().empty());
    EXPECT_FALSE(units_.needs_ports(web));
}

TEST_F(FollowedUnits, a_rule_and_a_check_may_name_a_unit_by_its_alias) {
    units_.set_rules({*declaration(80).service});
    auto unit = state("active", "nginx.service");
    unit.aliases = {web};

    units_.load(unit, {});

    auto orders = units_.take_orders();
    ASSERT_EQ(ids(orders), Ids{"web"});
    EXPECT_EQ(orders.to_register[0].unit, unit.name);
    EXPECT_EQ(orders.statuses.at("systemd:web").health, Health::passing);
    units_.listed();
    units_.unload(unit.name);
    EXPECT_EQ(units_.take_orders().statuses.at("systemd:web").output, "not loaded");
}

TEST_F(FollowedUnits, an_empty_section_gives_way_to_a_file) {
    units_.set_rules({*declaration(80).service});

    units_.load(state("active"), agent::config::read_unit_files(web, {{"a", "[X-Roster]"}}));

    EXPECT_EQ(units_.take_orders().to_register.at(0).port, 80);
    EXPECT_TRUE(units_.problems().empty());
}

TEST_F(FollowedUnits, a_unit_that_listens_nowhere_is_told_once_and_asked_again) {
    units_.load(state("active"), declaration(0));

    for (int i = 0; i < 100; ++i) EXPECT_FALSE(units_.take_ports(web, {}));

    EXPECT_EQ(units_.take_orders().complaints.size(), 1U);
}

// `docker run` is active while it fetches the image.
TEST_F(FollowedUnits, a_container_is_registered_when_it_has_opened_its_port) {
    auto unit = state("active");
    unit.type = "simple";
    unit.program = "/usr/bin/docker";
    units_.load(unit, declaration(8080));
    auto orders = units_.take_orders();
    EXPECT_EQ(orders.without_container, std::set<std::string>{web});
    EXPECT_EQ(ids(orders), Ids{});
    EXPECT_EQ(orders.statuses["systemd:web"].health, Health::critical);

    EXPECT_FALSE(units_.take_open_ports(web, {22, 80}));
    EXPECT_TRUE(units_.take_open_ports(web, {22, 8080}));

    orders = units_.take_orders();
    EXPECT_EQ(ids(orders), Ids{"web"});
    EXPECT_EQ(orders.statuses["systemd:web"].health, Health::passing);

    change(state("inactive"));
    EXPECT_EQ(change(unit).health, Health::critical) << "its next container opens the port anew";
}

TEST_F(FollowedUnits, a_container_that_tells_when_it_is_ready_is_registered_then) {
    auto unit = state("active");
    unit.type = "notify";
    unit.program = "/usr/bin/podman";
    units_.load(unit, declaration(8080));

    EXPECT_EQ(ids(units_.take_orders()), Ids{"web"});
}

TEST_F(FollowedUnits, a_fault_in_its_files_changes_nothing) {
    units_.load(state("active"), declaration(80));
    units_.take_orders();

    units_.load(state("active"), {{}, "web.conf:2: nonsense"});

    const auto orders = units_.take_orders();
    EXPECT_TRUE(orders.to_deregister.empty());
    EXPECT_EQ(orders.complaints, Ids{"web.conf:2: nonsense"});
}

TEST(FollowedUnitsOfARestart, a_port_that_was_found_is_kept_until_it_is_found_again) {
    agent::sources::FollowedUnits units;
    units.restore(*declaration(8080).service);

    units.load(state("active"), declaration(0));

    auto orders = units.take_orders();
    EXPECT_EQ(orders.to_register.at(0).port, 8080);
    EXPECT_EQ(orders.without_port, std::set<std::string>{web});
    units.take_ports(web, {8081});
    units.take_ports(web, {8081});
    EXPECT_EQ(units.take_orders().to_register.at(0).port, 8081);
}

TEST(FollowedUnitsOfARestart, a_service_stays_while_an_invalid_file_may_declare_it) {
    for (const bool is_of_unit : {false, true}) {
        agent::sources::FollowedUnits units;
        units.restore(*declaration(80).service);
        agent::config::UnitDeclaration section;
        section.fault = is_of_unit ? "web.service:7: unknown key" : "";

        units.set_rules({}, is_of_unit);
        units.load(state("active"), section);
        units.listed();
        units.change(state("failed"));
        units.change(state("active"));
        EXPECT_TRUE(units.take_orders().to_deregister.empty());

        units.set_rules({});
        units.load(state("active"), {});
        EXPECT_THAT(units.take_orders().to_deregister, testing::ElementsAre("web"));
    }
}

TEST(FollowedUnitsOfARestart, a_start_is_told_only_if_no_agent_has_seen_it) {
    agent::sources::FollowedUnits units;
    units.set_followed_until(10);
    auto unit = state("active");
    unit.started_us = 9;
    units.load(unit, declaration(80, "seen"));
    unit.name = "later.service";
    unit.started_us = 11;
    units.load(unit, declaration(81, "later"));

    EXPECT_THAT(units.take_orders().started, testing::ElementsAre(testing::Key("later")));
}

TEST(FollowedUnitsOfARestart, what_was_registered_stays_until_its_unit_is_known) {
    agent::sources::FollowedUnits units;
    const auto gone = declaration(80, "gone").service;
    units.restore(*gone);
    agent::CheckDefinition check;
    check.id = "systemd:gone";
    check.kind = agent::CheckKind::systemd;
    check.systemd = web;
    units.set_checks({{check, {Health::passing, ""}}});
    EXPECT_TRUE(units.take_orders().statuses.empty());

    units.listed();

    const auto orders = units.take_orders();
    EXPECT_EQ(orders.to_deregister, std::set<std::string>{"gone"});
    EXPECT_EQ(orders.statuses.at("systemd:gone").output, "not loaded");
}

}  // namespace
