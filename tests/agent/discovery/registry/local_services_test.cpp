#include "agent/discovery/registry/local_services.hpp"

#include "tests/support/running_agent.hpp"

#include <boost/json/parse.hpp>
#include <boost/json/serialize.hpp>
#include <gtest/gtest.h>

#include <stdexcept>

namespace agent::registry {
namespace {

using Paths = std::set<std::string>;
using Lines = std::map<std::string, std::string>;
using StatusChange = Registrations::StatusChange;

const std::string web_path = "/services/web/web-1@host1";
const std::string node_of_agent = "/roster/nodes/host1";

class RegistrationsTest : public testing::Test {
protected:
    RegistrationsTest() { state_.take_changes(); }

    Verdict put(ServiceDefinition service, bool replace_checks = false) {
        return state_.put_service(std::move(service), Source::api, replace_checks, now_);
    }
    static ServiceDefinition web(int checks = 0) {
        auto service = test_service("web", "web-1");
        service.checks.assign(static_cast<std::size_t>(checks), test_ttl_check());
        return service;
    }
    Lines lines() {
        Lines all;
        state_.each_line([&](auto key, auto json) { all[std::string(key)] = json; });
        return all;
    }

    std::int64_t now_ = 1000;
    Registrations state_{test_node("host1"), 10, 100};
};

TEST_F(RegistrationsTest, the_paths_of_all_services_must_fit_into_the_session) {
    state_.set_room({2 * (web_path.size() + 4), 4});
    const auto is_refused = [&](const char* name, const char* id) {
        const auto refused = put(test_service(name, id));
        return refused && refused->kind == Rejection::Kind::limit;
    };

    EXPECT_FALSE(is_refused("web", "web-1"));
    EXPECT_TRUE(is_refused("web", "web-22"));
    EXPECT_FALSE(is_refused("web", "web-2"));
    EXPECT_FALSE(is_refused("api", "web-2"));
    EXPECT_TRUE(is_refused("longer", "web-2"));
    EXPECT_FALSE(state_.remove_service("web-1"));
    EXPECT_FALSE(is_refused("longer", "web-2"));
}

TEST_F(RegistrationsTest, a_closed_port_outlasts_a_restart_and_a_registration_but_not_a_move) {
    ASSERT_FALSE(put(web()));
    state_.set_seen_port("web-1", {.was_open = true});
    state_.take_changes();
    state_.set_seen_port("web-1", {.was_open = true, .closed_ms = 5, .has_just_closed = true});
    EXPECT_TRUE(state_.take_changes().keys.empty());
    state_.set_seen_port("web-1", {.was_open = true, .closed_ms = 5});

    Registrations restarted{test_node("host1"), 10, 100};
    EXPECT_TRUE(restarted.restore(lines()).empty());
    EXPECT_EQ(restarted.znode(web_path), state_.znode(web_path));
    ASSERT_FALSE(put(web()));
    EXPECT_EQ(state_.service_health("web-1"), Health::critical);

    auto moved = web();
    ++moved.port;
    ASSERT_FALSE(put(moved));
    EXPECT_EQ(state_.service_health("web-1"), Health::passing);
}

TEST_F(RegistrationsTest, a_program_that_has_listened_is_out_after_its_planned_restart) {
    const auto register_anew = [&] {
        EXPECT_FALSE(state_.remove_service("web-1"));
        EXPECT_FALSE(put(web()));
        return state_.service_health("web-1");
    };
    ASSERT_FALSE(put(web()));
    state_.expect_restart("web-1");
    EXPECT_EQ(register_anew(), Health::passing);

    state_.set_seen_port("web-1", {.was_open = true});
    state_.expect_restart("web-1");

    EXPECT_EQ(register_anew(), Health::critical);
    EXPECT_EQ(register_anew(), Health::passing);
}

TEST_F(RegistrationsTest, an_expired_service_of_a_file_has_no_znode_even_after_a_reload) {
    auto service = web();
    service.ephemeral = true;
    ASSERT_FALSE(state_.apply_config({service}, {}, now_));
    state_.set_seen_port("web-1", {.has_expired = true});

    ASSERT_FALSE(state_.apply_config({service}, {}, now_));

    EXPECT_FALSE(state_.znode(web_path));
    state_.set_seen_port("web-1", {.was_open = true});
    EXPECT_TRUE(state_.znode(web_path));
}

TEST_F(RegistrationsTest, a_new_service_changes_its_znode_and_its_lines) {
    ASSERT_FALSE(put(web(2)));

    const auto changes = state_.take_changes();
    EXPECT_EQ(changes.paths, Paths{web_path});
    EXPECT_EQ(changes.keys,
              (Paths{"check/service:web-1:1", "check/service:web-1:2", "service/web-1"}));
    EXPECT_EQ(changes.checks, (Paths{"service:web-1:1", "service:web-1:2"}));
    EXPECT_TRUE(state_.take_changes().paths.empty()) << "reported once";
}

TEST_F(RegistrationsTest, a_service_is_critical_while_it_waits_for_its_files) {
    state_.set_awaiting_files({{"web", "waits for version 7"}});
    ASSERT_FALSE(put(web()));
    state_.take_changes();
    EXPECT_EQ(state_.service_health("web-1"), Health::critical);
    const auto published = decode_instance(state_.znode(web_path).value()).value.value();
    EXPECT_EQ(published.checks.at(0).status.output, "waits for version 7");

    state_.set_awaiting_files({{"other", "waits for version 7"}});

    EXPECT_EQ(state_.take_changes().paths, Paths{web_path});
    EXPECT_EQ(state_.service_health("web-1"), Health::passing);
}

TEST_F(RegistrationsTest, the_same_service_again_changes_nothing) {
    ASSERT_FALSE(put(web(1)));
    state_.take_changes();
    now_ = 2000;

    ASSERT_FALSE(put(web(1)));

    const auto changes = state_.take_changes();
    EXPECT_TRUE(changes.paths.empty());
    EXPECT_TRUE(changes.keys.empty());
    EXPECT_EQ(changes.checks, Paths{});
    EXPECT_EQ(changes.registered, Paths{"web-1"});
    EXPECT_EQ(state_.services().at("web-1").registered_ms, 1000);
}

TEST_F(RegistrationsTest, a_check_that_is_registered_again_keeps_its_status) {
    ASSERT_FALSE(put(web(1)));
    EXPECT_EQ(state_.checks().at("service:web-1").status.health, Health::critical);
    state_.set_status("service:web-1", {Health::passing, "fine"});

    auto again = web(1);
    again.checks[0].ttl = std::chrono::seconds(60);
    ASSERT_FALSE(put(again));

    const auto& check = state_.checks().at("service:web-1");
    EXPECT_EQ(check.status, (CheckStatus{Health::passing, "fine"}));
    EXPECT_EQ(check.definition.ttl, std::chrono::seconds(60));
}

TEST_F(RegistrationsTest, a_new_check_begins_with_its_initial_status) {
    auto service = web(1);
    service.checks[0].initial_status = Health::passing;

    ASSERT_FALSE(put(service));

    EXPECT_EQ(state_.service_health("web-1"), Health::passing);
}

TEST_F(RegistrationsTest, existing_checks_stay_unless_they_are_replaced) {
    ASSERT_FALSE(put(web(2)));
    auto other = web();
    other.checks = {test_ttl_check("mine")};

    ASSERT_FALSE(put(other));
    EXPECT_EQ(state_.checks().size(), 3U);

    ASSERT_FALSE(put(other, true));
    ASSERT_EQ(state_.checks().size(), 1U);
    EXPECT_TRUE(state_.checks().contains("mine"));
}

TEST_F(RegistrationsTest, a_removed_service_takes_its_checks_and_its_znode_with_it) {
    ASSERT_FALSE(put(web(2)));
    state_.take_changes();

    ASSERT_FALSE(state_.remove_service("web-1"));

    EXPECT_TRUE(state_.checks().empty());
    const auto changes = state_.take_changes();
    EXPECT_EQ(changes.paths, Paths{web_path});
    EXPECT_EQ(state_.znode(web_path), std::nullopt);
    EXPECT_FALSE(changes.checks.empty());
    EXPECT_EQ(lines(), (Lines{{"leaving/" + web_path, "true"}})) << "until it is gone";
    state_.confirm_gone(web_path);
    EXPECT_EQ(lines(), Lines{});
}

TEST_F(RegistrationsTest, a_release_that_knows_no_containers_is_told_to_remove_their_znodes) {
    const auto key = "leaving/" + web_path;
    ASSERT_FALSE(state_.put_service(web(), Source::container, true, now_));
    EXPECT_TRUE(state_.take_changes().keys.contains(key));
    EXPECT_TRUE(lines().contains(key));

    Registrations restored(test_node("host1"), 10, 100);
    EXPECT_TRUE(restored.restore(lines()).empty());
    EXPECT_TRUE(restored.znode(web_path));

    ASSERT_FALSE(put(web()));
    EXPECT_TRUE(state_.take_changes().keys.contains(key));
    EXPECT_EQ(state_.line(key), std::nullopt);
}

TEST_F(RegistrationsTest, a_service_that_comes_back_before_it_is_gone_stays) {
    ASSERT_FALSE(put(web()));
    ASSERT_FALSE(state_.remove_service("web-1"));

    ASSERT_FALSE(put(web()));

    EXPECT_TRUE(state_.znode(web_path));
    EXPECT_FALSE(lines().contains("leaving/" + web_path));
}

TEST_F(RegistrationsTest, a_check_of_the_node_is_in_its_record_and_in_every_health) {
    ASSERT_FALSE(put(web()));
    ASSERT_FALSE(state_.put_check(test_ttl_check("disk"), Source::api, now_));

    const auto changes = state_.take_changes();
    EXPECT_EQ(changes.paths, (Paths{web_path, node_of_agent}));
    EXPECT_EQ(state_.node().checks.at(0).definition.id, "disk");
    EXPECT_EQ(state_.service_health("web-1"), Health::critical);
    EXPECT_NE(state_.znode(web_path)->find(R"("enabled":false)"), std::string::npos);

    EXPECT_EQ(state_.set_status("disk", {Health::passing, ""}), StatusChange::health);
    EXPECT_EQ(state_.take_changes().paths, (Paths{web_path, node_of_agent}));
    EXPECT_EQ(state_.service_health("web-1"), Health::passing);
}

TEST_F(RegistrationsTest, a_check_without_an_id_is_named_by_its_name) {
    ASSERT_FALSE(state_.put_check(test_ttl_check(), Source::api, now_));

    EXPECT_TRUE(state_.checks().contains("alive"));
}

TEST_F(RegistrationsTest, a_check_may_move_to_another_service) {
    ASSERT_FALSE(put(web()));
    ASSERT_FALSE(put(test_service("db", "db")));
    auto check = test_ttl_check("c");
    check.service_id = "web-1";
    ASSERT_FALSE(state_.put_check(check, Source::api, now_));
    state_.take_changes();

    check.service_id = "db";
    ASSERT_FALSE(state_.put_check(check, Source::api, now_));

    EXPECT_EQ(state_.take_changes().paths, (Paths{web_path, "/services/db/db@host1"}));
    EXPECT_EQ(state_.service_health("web-1"), Health::passing);
    EXPECT_EQ(state_.service_health("db"), Health::critical);
}

TEST_F(RegistrationsTest, an_output_alone_waits_and_the_file_keeps_what_the_znode_holds) {
    ASSERT_FALSE(put(web(1)));
    state_.set_status("service:web-1", {Health::passing, "one"});
    state_.znode(web_path);
    state_.take_changes();

    EXPECT_EQ(state_.set_status("service:web-1", {Health::passing, "two"}), StatusChange::output);

    EXPECT_TRUE(state_.take_changes().paths.empty());
    EXPECT_NE(state_.line("check/service:web-1")->find("\"one\""), std::string::npos);
    EXPECT_EQ(state_.take_stale_outputs(), Paths{web_path});
    EXPECT_NE(state_.znode(web_path)->find("\"two\""), std::string::npos);
    EXPECT_EQ(state_.take_changes().keys, Paths{"check/service:web-1"});
    EXPECT_NE(state_.line("check/service:web-1")->find("\"two\""), std::string::npos);
}

TEST_F(RegistrationsTest, other_hosts_read_the_first_line_of_an_output) {
    Registrations sharing(test_node("host1"), 10, 100, Outputs::whole);
    for (auto* state : {&state_, &sharing}) {
        ASSERT_FALSE(state->put_service(web(1), Source::api, true, 1));
        ASSERT_FALSE(state->put_check(test_ttl_check("n"), Source::api, now_));
        for (const auto* id : {"service:web-1", "n"})
            state->set_status(id, {Health::passing, "fine\nPATH=/bin"});
    }

    EXPECT_NE(state_.znode(web_path)->find("\"fine\""), std::string::npos);
    EXPECT_NE(state_.znode(node_of_agent)->find("\"fine\""), std::string::npos);
    EXPECT_EQ(state_.checks().at("n").status.output, "fine\nPATH=/bin");
    EXPECT_NE(sharing.znode(web_path)->find("PATH"), std::string::npos);
    EXPECT_NE(sharing.znode(node_of_agent)->find("PATH"), std::string::npos);
}

TEST_F(RegistrationsTest, no_user_but_root_takes_the_room_of_all_others) {
    const auto add = [&](const std::string& id, const std::string& user, int checks = 0) {
        auto service = test_service("web", id);
        for (int i = 0; i < checks; ++i)
            service.checks.push_back(test_ttl_check(id + std::to_string(i)));
        if (state_.refuse_user(service, {user})) return false;
        EXPECT_FALSE(put(service));
        state_.set_owner(id, {user});
        return true;
    };

    for (const auto* id : {"1", "2", "3", "4", "5"}) EXPECT_TRUE(add(id, "1000"));
    EXPECT_FALSE(add("6", "1000"));
    EXPECT_TRUE(add("5", "1000")) << "it exists already";
    EXPECT_TRUE(add("6", "1001"));
    EXPECT_TRUE(add("5", "0"));
    EXPECT_FALSE(add("7", "1000")) << "4 of 6";

    EXPECT_TRUE(add("1", "1000", 50));
    EXPECT_FALSE(add("2", "1000", 1));
    EXPECT_TRUE(state_.put_check(
        [] {
            auto check = test_ttl_check("more");
            check.service_id = "1";
            return check;
        }(),
        Source::api,
        now_));
    EXPECT_TRUE(add("6", "1001", 25));
    ASSERT_FALSE(state_.remove_service("1"));
    EXPECT_TRUE(add("2", "1000", 10));
}

TEST_F(RegistrationsTest, outputs_are_cut_when_all_together_are_too_large) {
    const std::string text(output_bytes_kept_max, 'x');
    Registrations many(test_node("host1"), 10, 1000);
    const auto size_after = [&](int i, std::size_t said) {
        const auto id = "c" + std::to_string(i);
        if (!many.checks().contains(id)) {
            EXPECT_FALSE(many.put_check(test_ttl_check(id), Source::api, now_));
        }
        auto output = text;
        output.resize(said);  // and still takes a MiB
        many.set_status(id, {Health::passing, std::move(output)});
        const auto& kept = many.checks().at(id).status.output;
        EXPECT_LT(kept.capacity(), kept.size() + 100);
        return kept.size();
    };

    for (int i = 0; i < 32; ++i) EXPECT_EQ(size_after(i, text.size()), text.size());
    EXPECT_EQ(size_after(32, text.size()), output_bytes_published_max);
    EXPECT_EQ(size_after(33, 4000), 4000U);

    for (const auto* gone : {"c0", "c33"}) ASSERT_FALSE(many.remove_check(gone));
    EXPECT_EQ(size_after(32, text.size()), text.size());
}

TEST_F(RegistrationsTest, the_first_output_is_published_though_no_health_has_changed) {
    ASSERT_FALSE(put(web(1)));
    state_.znode(web_path);
    state_.take_changes();

    EXPECT_EQ(state_.set_status("service:web-1", {Health::critical, "connection refused"}),
              StatusChange::first_output);

    EXPECT_TRUE(state_.take_changes().paths.contains(web_path));
}

TEST_F(RegistrationsTest, the_failure_of_a_units_restart_is_published_at_once) {
    auto service = web(1);
    service.checks.at(0) = {};
    service.checks[0].kind = CheckKind::systemd;
    service.checks[0].systemd = "web.service";
    ASSERT_FALSE(put(service));
    const auto report = [this](const char* output) {
        return state_.set_status("service:web-1", {Health::critical, output});
    };
    report("deactivating");

    EXPECT_EQ(report("activating"), StatusChange::output);
    EXPECT_EQ(report("failed: exit-code 3"), StatusChange::first_output);
}

TEST_F(RegistrationsTest, the_time_to_live_goes_on_while_the_agent_is_down) {
    using std::chrono_literals::operator""s;
    ASSERT_FALSE(put(web(1)));
    state_.take_changes();
    state_.restart_ttl("service:web-1", 10'000);
    EXPECT_EQ(state_.take_changes().keys, Paths{"check/service:web-1"});
    Registrations again(test_node("host1"), 10, 100);

    again.restore(lines());

    EXPECT_EQ(again.ttl_left("service:web-1", 15'000), 25s);
    EXPECT_EQ(again.ttl_left("service:web-1", 40'000), 0s);
    EXPECT_EQ(again.ttl_left("service:web-1", 86'400'000), 0s);
    EXPECT_EQ(again.ttl_left("service:web-1", 9'000), 30s) << "the clock was set back";
}

TEST_F(RegistrationsTest, the_time_to_live_ignores_the_time_of_day_and_ends_with_a_boot) {
    using std::chrono_literals::operator""s;
    auto now = host::parse_boot_stamp("2000@first");
    ASSERT_FALSE(put(web(1)));
    state_.set_boot_clock([&] { return now; });
    state_.restart_ttl("service:web-1", 100'000'000);
    Registrations again(test_node("host1"), 10, 100);
    again.set_boot_clock([&] { return now; });

    again.restore(lines());

    now.time += 5s;
    EXPECT_EQ(again.ttl_left("service:web-1", 200'000'000), 25s);
    EXPECT_EQ(again.ttl_left("service:web-1", 1), 25s);
    now.boot_id = "second";
    EXPECT_EQ(again.ttl_left("service:web-1", 100'000'000), 0s);
}

TEST_F(RegistrationsTest, the_status_of_a_check_that_is_not_there_is_nothing) {
    EXPECT_EQ(state_.set_status("x", {}), StatusChange::none);
    ASSERT_FALSE(state_.put_check(test_ttl_check("c"), Source::api, now_));
    EXPECT_EQ(state_.set_status("c", {Health::critical, ""}), StatusChange::none);
}

TEST_F(RegistrationsTest, what_is_too_large_is_refused_and_changes_nothing) {
    auto large = web();
    large.tags.assign(1000, std::string(100, 't'));
    EXPECT_EQ(put(large)->message, "Validation failed: the service is larger than 64 KiB");
    auto checked = web(1);
    checked.checks[0].notes.assign(5000, 'n');
    EXPECT_EQ(put(checked)->message, "Invalid check: Notes is too large: the limit is 4096 bytes");
    EXPECT_TRUE(state_.services().empty());

    ASSERT_FALSE(put(web(64)));
    auto more = web();
    more.checks = {test_ttl_check("one more")};
    EXPECT_EQ(put(more)->message, "Validation failed: a service may have at most 64 checks");
    auto check = more.checks[0];
    check.service_id = "web-1";
    EXPECT_EQ(state_.put_check(check, Source::api, now_)->kind, Rejection::Kind::limit);
    EXPECT_EQ(state_.checks().size(), 64U);
}

TEST_F(RegistrationsTest, the_configuration_is_applied_as_a_difference) {
    auto api = test_service("api", "api");
    ASSERT_FALSE(put(api));
    ASSERT_FALSE(state_.apply_config({web(1), test_service("db", "db")}, {test_ttl_check("n")}, 1));
    state_.set_status("service:web-1", {Health::passing, ""});
    state_.take_changes();

    ASSERT_FALSE(state_.apply_config({web(1), test_service("mq", "mq")}, {}, 2));

    const auto changes = state_.take_changes();
    EXPECT_FALSE(changes.keys.contains("service/web-1")) << "it is unchanged";
    EXPECT_EQ(state_.services().size(), 3U);
    EXPECT_FALSE(state_.services().contains("db"));
    EXPECT_TRUE(state_.services().contains("mq"));
    EXPECT_TRUE(state_.services().contains("api")) << "not from a file";
    EXPECT_FALSE(state_.checks().contains("n"));
    EXPECT_EQ(state_.checks().at("service:web-1").status.health, Health::passing);

    ASSERT_FALSE(state_.apply_config({web()}, {}, 3));
    EXPECT_TRUE(state_.checks().empty()) << "a check that is no longer declared goes";
}

TEST_F(RegistrationsTest, an_invalid_entry_of_the_configuration_stays_as_it_was) {
    ASSERT_FALSE(state_.apply_config({web(1), test_service("db", "db")}, {}, 1));
    auto bad = web(1);
    bad.port = 81;
    bad.address = "10.0.0.300";

    const auto refused = state_.apply_config({bad, test_service("mq", "mq")}, {{}}, 2);

    EXPECT_EQ(refused->message,
              "service \"web-1\": Invalid service address: \"10.0.0.300\" is not an IPv4 address\n"
              "check \"\": Missing check name");
    EXPECT_EQ(state_.services().at("web-1").definition.port, web().port);
    EXPECT_TRUE(state_.checks().contains("service:web-1"));
    EXPECT_TRUE(state_.services().contains("mq"));
    EXPECT_FALSE(state_.services().contains("db"));
}

TEST_F(RegistrationsTest, a_limit_keeps_out_only_what_is_above_it) {
    ASSERT_FALSE(state_.apply_config({web()}, {test_ttl_check("old")}, 1));
    std::vector<CheckDefinition> checks;
    for (int i = 0; i < 65; ++i) checks.push_back(test_ttl_check("n" + std::to_string(i)));

    EXPECT_EQ(state_.apply_config({test_service("db", "db")}, checks, 2)->kind,
              Rejection::Kind::limit);

    EXPECT_TRUE(state_.services().contains("db"));
    EXPECT_EQ(state_.checks().size(), 64U);
}

TEST_F(RegistrationsTest, that_no_file_declares_may_be_those_of_a_broken_one) {
    ASSERT_FALSE(state_.apply_config({web(1)}, {test_ttl_check("n")}, 1));

    ASSERT_FALSE(state_.apply_config({}, {}, 2, Undeclared::kept));
    EXPECT_TRUE(state_.services().contains("web-1"));
    EXPECT_EQ(state_.checks().size(), 2U);

    ASSERT_FALSE(state_.apply_config({}, {}, 3));
    EXPECT_TRUE(state_.services().empty());
    EXPECT_TRUE(state_.checks().empty());
}

TEST_F(RegistrationsTest, with_an_address_of_an_earlier_release_are_restored) {
    ASSERT_FALSE(put(web(1)));
    auto saved = lines();
    const auto with_address = [&](const std::string& address) {
        auto& line = saved.at("service/web-1");
        auto object = boost::json::parse(line).as_object();
        object["address"] = address;
        line = boost::json::serialize(object);
        Registrations restored{test_node("host1"), 10, 100};
        EXPECT_EQ(restored.restore(saved), std::vector<std::string>());
        EXPECT_TRUE(restored.checks().contains("service:web-1"));
        return restored.services().at("web-1").definition.address;
    };

    EXPECT_EQ(with_address("[fd00::1] "), "fd00::1");
    EXPECT_EQ(with_address("10.0.0.300"), "10.0.0.300");
}

TEST_F(RegistrationsTest, change_only_the_znodes_of_what_is_drained) {
    ASSERT_FALSE(put(web(1)));
    ASSERT_FALSE(put(test_service("db", "db")));
    state_.take_changes();

    state_.set_drained({.host = {}, .services = {{"db", {}}, {"not here yet", {}}}});
    EXPECT_EQ(state_.take_changes().paths, (Paths{"/services/db/db@host1"}));
    EXPECT_EQ(state_.service_health("db"), Health::critical);

    state_.set_drained({.host = Drain{}, .services = {}});
    EXPECT_EQ(state_.take_changes().paths,
              (Paths{web_path, node_of_agent, "/services/db/db@host1"}));

    ASSERT_FALSE(put(test_service("late", "not here yet")));
    EXPECT_EQ(state_.service_health("not here yet"), Health::critical);
}

TEST_F(RegistrationsTest, are_drained_by_a_shutdown_that_no_line_remembers) {
    const auto before = lines();
    state_.take_changes();

    state_.set_shutdown(Drain{"reboot"});

    EXPECT_EQ(state_.node().drain, Drain{"reboot"});
    EXPECT_EQ(state_.take_changes().paths, (Paths{node_of_agent}));
    EXPECT_EQ(lines(), before);

    state_.set_drained({.host = Drain{"kernel"}, .services = {}});
    EXPECT_EQ(state_.node().drain, Drain{"kernel"});
    state_.set_drained({});
    EXPECT_EQ(state_.node().drain, Drain{"reboot"});
    state_.set_shutdown({});
    EXPECT_EQ(state_.node().drain, std::nullopt);
}

TEST_F(RegistrationsTest, belong_to_the_last_who_registered_them_also_after_a_restart) {
    ASSERT_FALSE(put(web()));
    EXPECT_TRUE(state_.services().at("web-1").belongs_to({"1000"}))
        << "from before there were owners";

    state_.set_owner("web-1", {"1000", "web.service"});

    EXPECT_TRUE(state_.take_changes().keys.contains("service/web-1"));
    Registrations restored{test_node("host1"), 10, 100};
    restored.restore(lines());
    const auto& service = restored.services().at("web-1");
    EXPECT_TRUE(service.belongs_to({"1000", "other.service"}));
    EXPECT_TRUE(service.belongs_to({"61234", "web.service"}));
    EXPECT_FALSE(service.belongs_to({"1001"}));
}

TEST_F(RegistrationsTest, of_files_belong_to_no_caller) {
    ASSERT_FALSE(state_.apply_config({web()}, {}, now_));

    EXPECT_FALSE(state_.services().at("web-1").belongs_to({"0"}));
}

TEST_F(RegistrationsTest, come_back_from_their_lines_as_they_were) {
    auto service = web(1);
    service.checks[0].header = {{"Authorization", "secret"}};
    ASSERT_FALSE(put(service));
    ASSERT_FALSE(state_.apply_config({test_service("db", "db")}, {test_ttl_check("n")}, 5));
    state_.set_drained({.host = Drain{"kernel"}, .services = {{"db", Drain{"disk"}}}});
    state_.set_status("n", {Health::passing, "fine"});
    ASSERT_FALSE(put(test_service("gone", "gone")));
    ASSERT_FALSE(state_.remove_service("gone"));
    state_.znode(node_of_agent);
    const auto before = lines();

    Registrations again(test_node("host1"), 10, 100);
    again.restore(before);

    Lines after;
    again.each_line([&](auto key, auto json) { after[std::string(key)] = json; });
    EXPECT_EQ(after, before);
    EXPECT_TRUE(std::equal(again.checks().begin(),
                           again.checks().end(),
                           state_.checks().begin(),
                           state_.checks().end()));
    EXPECT_EQ(again.node(), state_.node());
    EXPECT_EQ(again.znode(web_path), state_.znode(web_path));
    EXPECT_EQ(again.services().at("db").source, Source::config);
    EXPECT_EQ(again.drained(), state_.drained());
    EXPECT_EQ(
        again.take_changes().paths,
        (Paths{web_path, node_of_agent, "/services/db/db@host1", "/services/gone/gone@host1"}));
}

TEST_F(RegistrationsTest, keep_drains_as_maintenance_too_for_the_first_release) {
    ASSERT_FALSE(put(web()));
    state_.take_changes();

    state_.set_drained({.host = Drain{"kernel"}, .services = {{"web-1", Drain{"disk"}}}});

    EXPECT_EQ(state_.take_changes().keys, (Paths{"drained", "node", "service/web-1"}));
    const std::string mark = R"("maintenance":{"reason":"disk"})";
    EXPECT_NE(state_.line("service/web-1")->find(mark), std::string::npos);
    EXPECT_EQ(state_.line("node"), R"({"maintenance":{"reason":"kernel"}})");
    EXPECT_EQ(lines().at("node"), state_.line("node"));

    state_.set_drained({});
    EXPECT_EQ(state_.take_changes().keys, (Paths{"drained", "node", "service/web-1"}));
    EXPECT_EQ(state_.line("service/web-1")->find("maintenance"), std::string::npos);
    EXPECT_FALSE(state_.line("node"));
}

TEST_F(RegistrationsTest, write_a_short_line_for_each_drain_and_then_the_list) {
    ASSERT_FALSE(put(web()));
    state_.set_drained({.host = {}, .services = {{"a", {}}, {"b", {}}}});
    const auto list = state_.line("drained");
    state_.take_changes();

    state_.set_drained("web-1", Drain{"disk"});
    state_.set_drained("a", std::nullopt);
    state_.set_drained("b", Drain{});
    EXPECT_EQ(state_.take_changes().keys, (Paths{"drained/a", "drained/web-1", "service/web-1"}));

    Registrations again(test_node("host1"), 10, 100);
    EXPECT_TRUE(again
                    .restore({{"drained", *list},
                              {"drained/a", *state_.line("drained/a")},
                              {"drained/web-1", *state_.line("drained/web-1")}})
                    .empty());
    EXPECT_EQ(again.drained(),
              (Drained{.host = {}, .services = {{"b", {}}, {"web-1", Drain{"disk"}}}}));
    for (auto* state : {&state_, &again}) {
        state->take_changes();
        state->list_drains();
        EXPECT_EQ(state->take_changes().keys, Paths{"drained"});
        state->list_drains();
        EXPECT_EQ(state->take_changes().keys, Paths{}) << "it has them all";
    }
}

// The second release wrote drains, but did not update maintenance.
TEST_F(RegistrationsTest, mend_lines_whose_maintenance_is_not_what_is_drained) {
    Registrations state(test_node("host1"), 10, 100);

    state.restore(
        {{"service/a", R"({"id":"a","name":"a","source":"api","registeredMs":1798108252173})"},
         {"service/b", R"({"id":"b","name":"b","source":"api","maintenance":{"reason":"x"}})"},
         {"service/c", R"({"id":"c","name":"c","source":"api","maintenance":{"reason":"x"}})"},
         {"node", R"({"maintenance":{"reason":"x"}})"},
         {"drained", R"({"services":{"a":{"reason":"x"},"c":{"reason":"x"}}})"}});

    EXPECT_EQ(state.take_changes().keys, (Paths{"node", "service/a", "service/b"}));
}

// A full disk or a crash has lost the line of its service.
TEST_F(RegistrationsTest, a_check_without_its_service_is_forgotten) {
    Registrations state(test_node("host1"), 10, 100);

    state.restore(
        {{"check/f",
          R"({"id":"f","name":"f","type":"ttl","ttl":"1s","serviceId":"x","source":"api"})"}});

    EXPECT_TRUE(state.checks().empty());
    EXPECT_EQ(state.take_changes().keys, std::set<std::string>{"check/f"});
    EXPECT_FALSE(state.line("check/f")) << "it is erased in the file, too";
}

TEST_F(RegistrationsTest, lines_that_make_no_sense_are_left_out_and_told) {
    const std::string sound = R"({"name":"z","id":"z","source":"api"})";
    for (const auto& [key, json] :
         Lines{{"service/a", "7"},
               {"service/b", R"({"name":"b","id":"c","source":"api"})"},
               {"service/c", R"({"name":"c","id":"c","source":"moon"})"},
               {"service/d", R"({"name":"","id":"d","source":"api"})"},
               {"check/e", R"({"id":"e","name":"e","type":"ttl","ttl":"never","source":"api"})"},
               {"check/f", R"({"id":"f","name":"f","type":"new","source":"api"})"},
               {"drained", R"({"host":7})"}}) {
        Registrations state(test_node("host1"), 10, 100);

        const auto faults = state.restore({{key, json}, {"service/z", sound}});

        ASSERT_EQ(faults.size(), 1U) << key;
        EXPECT_TRUE(faults[0].starts_with(key + ": ")) << faults[0];
        EXPECT_EQ(state.take_changes().keys, Paths{}) << "another release may have written it";
        EXPECT_TRUE(state.checks().empty());
        EXPECT_EQ(state.services().size(), 1U);
    }
}

}  // namespace
}  // namespace agent::registry
