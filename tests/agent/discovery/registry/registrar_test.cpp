#include "agent/discovery/registry/registrar.hpp"

#include "tests/support/registrar_test.hpp"
#include "tests/support/zookeeper_process.hpp"

#include <gtest/gtest.h>

namespace agent::registry {
namespace {

using coord::run_task;
using coord::run_until;
using Kind = Rejection::Kind;

TEST_F(RegistrarTest, writes_an_ephemeral_instance_of_its_session_and_its_node) {
    RunningAgent agent(io, settings());
    agent.start();

    ASSERT_FALSE(agent.add(test_service("web", "web-1")));

    const auto znode = agent.read("/services/web/web-1@host1");
    ASSERT_TRUE(znode);
    EXPECT_EQ(znode->stat.ephemeral_owner, agent.client().session().id);
    const auto record = decode_instance(znode->data).value.value();
    EXPECT_EQ(record.service, test_service("web", "web-1"));
    EXPECT_EQ(record.node, "host1");
    EXPECT_EQ(record.node_address, "10.0.0.1");
    EXPECT_EQ(record.registered_ms, 1'769'000'000'000);
    const auto node = agent.read("/roster/nodes/host1");
    ASSERT_TRUE(node);
    EXPECT_EQ(node->stat.ephemeral_owner, agent.client().session().id);
    EXPECT_EQ(decode_node(node->data).value, agent.registrar().node());
    EXPECT_TRUE(agent.registrar().settled());
}

TEST_F(RegistrarTest, takes_its_services_out_before_its_node_when_it_leaves) {
    RunningAgent agent(io, settings());
    agent.start();
    ASSERT_FALSE(agent.add(test_service("web", "web-1")));
    ASSERT_FALSE(agent.add(test_service("db", "db-1")));

    agent.registrar().stop();
    EXPECT_TRUE(run_task(io, agent.registrar().withdraw()));

    EXPECT_FALSE(agent.read("/services/web/web-1@host1"));
    EXPECT_FALSE(agent.read("/services/db/db-1@host1"));
    const auto node = decode_node(agent.read("/roster/nodes/host1").value().data);
    EXPECT_TRUE(node.value.value().leaving);
    EXPECT_FALSE(node.value.value().stays_up);
    EXPECT_NE(file_text().find("web-1"), std::string::npos) << "the next start needs it";
}

TEST_F(RegistrarTest, changes_the_catalog_only_through_the_watch) {
    RunningAgent agent(io, settings());
    agent.start();
    ASSERT_TRUE(agent.await_settled());
    bool done = false;
    coord::spawn(io, "register", [&]() -> coord::Task<void> {
        co_await agent.registrar().register_service(test_service("web", "web"), Source::api, false);
        done = true;
    });
    io.poll_one();
    EXPECT_EQ(agent.catalog().find_service("web"), nullptr);

    ASSERT_TRUE(run_until(io, [&] {
        const auto view = agent.catalog().find_service("web");
        return view && view->instances.size() == 1;
    }));
    EXPECT_TRUE(done || run_until(io, [&] { return done; }));
}

TEST_F(RegistrarTest, writes_nothing_when_the_same_is_registered_again) {
    RunningAgent agent(io, settings());
    agent.start();
    auto service = test_service("web", "web-1");
    service.checks = {test_ttl_check()};
    ASSERT_FALSE(agent.add(service));
    const auto before = agent.read("/services/web/web-1@host1")->stat.mzxid;

    ASSERT_FALSE(agent.add(service));

    EXPECT_EQ(agent.read("/services/web/web-1@host1")->stat.mzxid, before);
}

TEST_F(RegistrarTest, moves_the_znode_when_the_name_of_an_id_changes) {
    RunningAgent agent(io, settings());
    agent.start();
    ASSERT_FALSE(agent.add(test_service("web", "one")));

    ASSERT_FALSE(agent.add(test_service("api", "one")));

    EXPECT_TRUE(agent.read("/services/api/one@host1"));
    EXPECT_TRUE(run_until(io, [&] { return agent.registrar().settled(); }));
    EXPECT_FALSE(agent.read("/services/web/one@host1"));
}

TEST_F(RegistrarTest, removes_the_znode_at_deregistration) {
    RunningAgent agent(io, settings());
    agent.start();
    ASSERT_FALSE(agent.add(test_service("web", "web-1")));

    ASSERT_FALSE(agent.remove("web-1"));

    EXPECT_FALSE(agent.read("/services/web/web-1@host1"));
    EXPECT_TRUE(agent.registrar().services().empty());
    EXPECT_EQ(agent.remove("web-1")->kind, Kind::not_found);
}

TEST_F(RegistrarTest, publishes_a_changed_health_at_once_and_an_output_lazily) {
    auto lazily = settings();
    lazily.output_sync_interval = std::chrono::milliseconds(300);
    RunningAgent agent(io, lazily);
    agent.start();
    auto service = test_service("web", "web");
    service.checks = {test_ttl_check()};
    ASSERT_FALSE(agent.add(service));
    const auto status = [&] {
        return agent.read_instance("web", "web", "host1").value().checks.at(0).status;
    };
    EXPECT_EQ(status().health, Health::critical);

    agent.registrar().set_check_status("service:web", {Health::passing, "fine"});
    ASSERT_TRUE(run_until(io, [&] { return agent.registrar().settled(); }));
    EXPECT_EQ(status(), (CheckStatus{Health::passing, "fine"}));

    agent.registrar().set_check_status("service:web", {Health::passing, "still fine"});
    EXPECT_TRUE(agent.registrar().settled()) << "nothing is written for an output alone";
    EXPECT_EQ(agent.registrar().checks().at("service:web").status.output, "still fine");
    EXPECT_TRUE(run_until(io, [&] { return status().output == "still fine"; }));
}

TEST_F(RegistrarTest, registers_again_what_somebody_else_removed_from_the_ensemble) {
    auto often = settings();
    often.output_sync_interval = std::chrono::milliseconds(100);
    RunningAgent agent(io, often);
    agent.start();
    ASSERT_FALSE(agent.add(test_service("web", "web-1")));
    ASSERT_TRUE(agent.read("/services/web/web-1@host1"));

    run_task(io, agent.client().remove("/services/web/web-1@host1")).value();

    EXPECT_TRUE(run_until(io, [&] { return agent.read("/services/web/web-1@host1").has_value(); }));
}

TEST_F(RegistrarTest, says_that_a_known_service_is_registered_only_when_it_is_there) {
    RunningAgent agent(io, settings());
    agent.start();
    ASSERT_FALSE(agent.add(test_service("web", "web-1")));
    agent.catalog().stop();  // No watch reports it.
    run_task(io, agent.client().remove("/services/web/web-1@host1")).value();

    ASSERT_FALSE(agent.add(test_service("web", "web-1")));

    EXPECT_TRUE(agent.read("/services/web/web-1@host1"));
}

TEST_F(RegistrarTest, takes_no_persistent_znode_for_an_agent_of_its_name) {
    {
        boost::asio::io_context io;
        coord::Client other(io, {.connect = address_of(core), .resume = {}});
        other.start();
        run_task(io, other.ensure_path("/roster/nodes")).value();
        auto node = test_node("host1");
        node.id = "of-nobody";
        const auto path = node_path("host1");
        run_task(io, other.create(path, encode(node), coord::CreateMode::persistent)).value();
        other.abandon();
    }
    RunningAgent agent(io, settings());
    agent.start();

    ASSERT_TRUE(agent.await_settled());

    EXPECT_EQ(decode_node(agent.read(node_path("host1"))->data).value->id, "id-of-host1");
}

TEST_F(RegistrarTest, does_not_keep_a_ttl_report_waiting_that_changes_no_health) {
    auto patient = settings();
    patient.patience = std::chrono::hours(1);
    RunningAgent agent(io, patient);
    agent.start();
    auto service = test_service("web", "web");
    service.checks = {test_ttl_check()};
    ASSERT_FALSE(agent.add(service));
    const auto report = [&](const char* note) {
        return run_task(io, agent.registrar().report_ttl("service:web", {Health::passing, note}));
    };
    ASSERT_FALSE(report("one"));
    core.stop();
    agent.registrar().set_check_status("service:web", {Health::warning, "two"});
    agent.registrar().set_check_status("service:web", {Health::passing, "three"});
    ASSERT_FALSE(agent.registrar().settled());

    EXPECT_FALSE(report("four"));
}

TEST_F(RegistrarTest, a_report_fails_while_others_do_not_see_the_new_health) {
    auto hasty = settings();
    hasty.patience = std::chrono::milliseconds(50);
    RunningAgent agent(io, hasty);
    agent.start();
    auto service = test_service("web", "web");
    service.checks = {test_ttl_check()};
    while (agent.add(service)) {
    }
    const auto report = [&](Health health) {
        return run_task(io, agent.registrar().report_ttl("service:web", {health, ""}));
    };
    while (report(Health::passing)) {
    }
    core.stop();

    const auto first = report(Health::critical);
    const auto again = report(Health::critical);

    ASSERT_TRUE(first);
    EXPECT_EQ(first->kind, Kind::unavailable);
    ASSERT_TRUE(again) << "the health is the same, but it is not in the ensemble yet";
    EXPECT_EQ(again->kind, Kind::unavailable);
    core.start();
    ASSERT_TRUE(agent.await_settled());
    EXPECT_FALSE(report(Health::critical));
}

TEST_F(RegistrarTest, takes_reports_of_ttl_checks_and_tells_the_runner) {
    RunningAgent agent(io, settings());
    std::string reported;
    agent.registrar().on_ttl_reported([&](const auto& id) { reported = id; });
    agent.start();
    auto service = test_service("web", "web");
    service.checks = {test_ttl_check()};
    ASSERT_FALSE(agent.add(service));

    const auto verdict =
        run_task(io, agent.registrar().report_ttl("service:web", {Health::passing, "ok"}));

    EXPECT_FALSE(verdict);
    EXPECT_EQ(reported, "service:web");
    EXPECT_EQ(agent.registrar().service_health("web"), Health::passing);
    EXPECT_EQ(agent.read_instance("web", "web", "host1")->checks.at(0).status.output, "ok");
}

TEST_F(RegistrarTest, rejects_in_consuls_words) {
    auto limited = settings();
    limited.services_max = 1;
    limited.checks_max = 1;
    RunningAgent agent(io, limited);
    agent.start();
    auto& registrar = agent.registrar();
    const auto report = [&](const char* id) {
        return run_task(io, registrar.report_ttl(id, {Health::passing, ""})).value();
    };

    EXPECT_EQ(agent.add({})->message, "Missing service name");
    EXPECT_EQ(agent.add({})->kind, Kind::invalid);
    EXPECT_EQ(
        agent.remove("x")->message,
        "Unknown service ID \"x\". Ensure that the service ID is passed, not the service name.");
    EXPECT_EQ(run_task(io, registrar.drain({.node = {}, .service_id = "x"}, Drain{}))->kind,
              Kind::not_found);
    EXPECT_EQ(run_task(io, registrar.deregister_check("x"))->message,
              "Unknown check ID \"x\". Ensure that the check ID is passed, not the check name.");
    EXPECT_EQ(report("x").kind, Kind::not_found);
    EXPECT_EQ(report("x").message,
              "Unknown check ID \"x\". Ensure that the check ID is passed, not the check name.");
    auto orphan = test_ttl_check("c");
    orphan.service_id = "x";
    EXPECT_EQ(run_task(io, registrar.register_check(orphan, Source::api))->message,
              "ServiceID \"x\" does not exist");

    auto check = test_ttl_check("tcp");
    check.kind = CheckKind::tcp;
    check.tcp = "127.0.0.1:1";
    check.ttl = {};
    check.interval = std::chrono::seconds(1);
    ASSERT_FALSE(run_task(io, registrar.register_check(check, Source::api)));
    EXPECT_EQ(report("tcp").kind, Kind::wrong_kind);
    EXPECT_EQ(report("tcp").message, "CheckID \"tcp\" does not have associated TTL");
    EXPECT_EQ(run_task(io, registrar.register_check(test_ttl_check("more"), Source::api))->kind,
              Kind::limit);
    ASSERT_FALSE(agent.add(test_service("web", "web-1")));
    EXPECT_EQ(agent.add(test_service("web", "web-2"))->kind, Kind::limit);
    EXPECT_FALSE(agent.add(test_service("web", "web-1"))) << "an existing service may be replaced";
}

TEST_F(RegistrarTest, says_that_a_registration_stays_when_the_core_is_away) {
    auto impatient = settings();
    impatient.connect = "127.0.0.1:1";
    impatient.patience = std::chrono::milliseconds(50);
    RunningAgent agent(io, impatient);
    agent.start();

    const auto verdict = agent.add(test_service("web", "web-1"));

    ASSERT_TRUE(verdict);
    EXPECT_EQ(verdict->kind, Kind::unavailable);
    EXPECT_EQ(
        verdict->message,
        "service \"web-1\" is accepted, but the coordination core has not committed it yet; the "
        "agent keeps trying");
    EXPECT_TRUE(agent.registrar().services().contains("web-1"));
    EXPECT_FALSE(agent.registrar().settled());
}

TEST_F(RegistrarTest, publishes_what_is_out_of_service) {
    RunningAgent agent(io, settings());
    agent.start();
    ASSERT_FALSE(agent.add(test_service("web", "web")));
    auto& registrar = agent.registrar();

    ASSERT_FALSE(run_task(io, registrar.drain({.node = {}, .service_id = "web"}, Drain{"disk"})));
    EXPECT_EQ(agent.read_instance("web", "web", "host1")->drain, Drain{"disk"});
    EXPECT_EQ(registrar.service_health("web"), Health::critical);
    ASSERT_FALSE(run_task(io, registrar.drain({.node = {}, .service_id = "web"}, {})));
    EXPECT_FALSE(agent.read_instance("web", "web", "host1")->drain);

    ASSERT_FALSE(run_task(io, registrar.drain({}, Drain{"kernel"})));
    EXPECT_EQ(decode_node(agent.read("/roster/nodes/host1")->data).value->drain, Drain{"kernel"});
    EXPECT_EQ(registrar.service_health("web"), Health::critical);
    ASSERT_TRUE(run_until(io, [&] { return registrar.settled(); }));
    EXPECT_NE(agent.read("/services/web/web@host1")->data.find(R"("enabled":false)"),
              std::string::npos);
}

TEST_F(RegistrarTest, a_shutdown_drains_the_host_only_while_it_is_up) {
    RunningAgent agent(io, settings());
    agent.start();
    auto& registrar = agent.registrar();
    const auto published = [&] {
        return decode_node(agent.read("/roster/nodes/host1")->data).value->drain;
    };

    ASSERT_FALSE(run_task(io, registrar.drain_for_shutdown(Drain{"reboot"})));
    EXPECT_EQ(published(), Drain{"reboot"});
    EXPECT_FALSE(agent.read(drained_path("host1"))) << "it would outlast the reboot";

    ASSERT_FALSE(run_task(io, registrar.drain_for_shutdown({})));
    EXPECT_EQ(published(), std::nullopt);
}

TEST_F(RegistrarTest, a_service_that_was_withdrawn_comes_back_drained) {
    RunningAgent agent(io, settings());
    agent.start();
    auto& registrar = agent.registrar();
    ASSERT_FALSE(agent.add(test_service("web", "web")));
    const Drain drain{std::string(2000, 'x')};
    ASSERT_FALSE(run_task(io, registrar.drain({.node = {}, .service_id = "web"}, drain)));

    ASSERT_FALSE(run_task(io, registrar.withdraw_service("web")));
    ASSERT_FALSE(agent.add(test_service("web", "web")));
    EXPECT_EQ(agent.read_instance("web", "web", "host1")->drain, Drain{std::string(1024, 'x')});

    ASSERT_FALSE(agent.remove("web"));
    ASSERT_FALSE(agent.add(test_service("web", "web")));
    EXPECT_FALSE(agent.read_instance("web", "web", "host1")->drain);
}

TEST_F(RegistrarTest, drains_a_service_of_another_host) {
    RunningAgent near(io, settings());
    near.start();
    AgentSettings other{.connect = address_of(core), .node = "host2"};
    RunningAgent far(io, other);
    far.start();
    ASSERT_FALSE(far.add(test_service("web", "web")));
    const DrainTarget target{"host2", "web"};

    ASSERT_FALSE(run_task(io, near.registrar().drain(target, Drain{"disk"})));
    EXPECT_TRUE(run_until(
        io, [&] { return far.read_instance("web", "web", "host2")->drain == Drain{"disk"}; }));
    EXPECT_TRUE(run_until(io, [&] { return near.registrar().has_drains("host2"); }));

    ASSERT_FALSE(run_task(io, near.registrar().drain(target, {})));
    EXPECT_TRUE(run_until(io, [&] { return !far.read_instance("web", "web", "host2")->drain; }));
    EXPECT_FALSE(near.read(drained_path("host2"))) << "nothing is left behind";
}

TEST_F(RegistrarTest, keeps_a_drain_without_its_data_directory) {
    {
        RunningAgent agent(io, settings());
        agent.start();
        ASSERT_FALSE(agent.add(test_service("web", "web")));
        ASSERT_FALSE(run_task(io, agent.registrar().drain({}, Drain{"disk"})));
    }
    RunningAgent again(io, {.connect = address_of(core)});
    again.start();
    ASSERT_FALSE(again.add(test_service("web", "web")));

    for (const auto& publication : again.publications()) {
        for (const auto& service : publication->services) {
            if (!service.after) continue;
            for (const auto& instance : service.after->instances)
                EXPECT_EQ(instance.health(), Health::critical) << "not even for a moment";
        }
    }
    EXPECT_EQ(again.registrar().drained().host, Drain{"disk"});
}

TEST_F(RegistrarTest, ends_a_drain_with_its_service) {
    RunningAgent agent(io, settings());
    agent.start();
    ASSERT_FALSE(agent.add(test_service("web", "web")));
    ASSERT_FALSE(run_task(io, agent.registrar().drain({.node = {}, .service_id = "web"}, Drain{})));

    ASSERT_FALSE(agent.remove("web"));
    ASSERT_FALSE(agent.add(test_service("web", "web")));

    EXPECT_FALSE(agent.read_instance("web", "web", "host1")->drain);
}

TEST_F(RegistrarTest, shares_a_service_id_with_another_node) {
    auto other = settings();
    other.node = "host2";
    other.data_dir.clear();
    RunningAgent one(io, settings());
    RunningAgent two(io, other);
    one.start();
    two.start();

    ASSERT_FALSE(one.add(test_service("web", "web")));
    ASSERT_FALSE(two.add(test_service("web", "web")));

    const auto both = [&] {
        const auto view = one.catalog().find_service("web");
        return view && view->instances.size() == 2;
    };
    ASSERT_TRUE(run_until(io, both));
    const auto view = one.catalog().find_service("web");
    EXPECT_EQ(view->instances[0].record.node(), "host1");
    EXPECT_EQ(view->instances[1].record.node(), "host2");
    ASSERT_FALSE(one.remove("web"));
    EXPECT_TRUE(two.read("/services/web/web@host2"));
}

TEST_F(RegistrarTest, registers_two_thousand_at_once) {
    constexpr std::size_t many = 2000;
    RunningAgent agent(io, settings());
    agent.start();
    std::size_t done = 0;
    for (std::size_t i = 0; i < many; ++i) {
        coord::spawn(io, "register", [&, i]() -> coord::Task<void> {
            const auto id = "web-" + std::to_string(i);
            const auto refused = co_await agent.registrar().register_service(
                test_service("web", id), Source::api, false);
            if (!refused) ++done;
        });
    }

    ASSERT_TRUE(run_until(io, [&] { return done == many; }));

    EXPECT_TRUE(agent.registrar().settled());
    ASSERT_TRUE(run_until(io, [&] {
        const auto view = agent.catalog().find_service("web");
        return view && view->instances.size() == many;
    }));
}

TEST_F(RegistrarTest, tells_many_changes_of_its_checks_as_few) {
    RunningAgent agent(io, settings());
    std::size_t told = 0;
    std::size_t checks = 0;
    agent.registrar().on_checks_changed([&](const auto& ids) { ++told, checks = ids.size(); });
    agent.start();

    std::vector<ServiceDefinition> services;
    for (int i = 0; i < 100; ++i) {
        services.push_back(test_service("web", "web-" + std::to_string(i)));
        services.back().checks = {test_ttl_check()};
    }
    ASSERT_FALSE(run_task(io, agent.registrar().apply_config(services, {})));

    ASSERT_TRUE(run_until(io, [&] { return checks == 100; }));
    EXPECT_EQ(told, 1U);

    ASSERT_FALSE(run_task(io, agent.registrar().deregister_service("web-7")));
    EXPECT_EQ(checks, 1U) << "the others have not changed";
}

TEST_F(RegistrarTest, lets_the_files_win_whenever_they_are_read) {
    RunningAgent agent(io, settings());
    agent.start();
    auto& registrar = agent.registrar();
    const auto declared = test_service("web", "web");
    ASSERT_FALSE(run_task(io, registrar.apply_config({declared}, {})));
    auto mine = declared;
    mine.port = 9090;
    ASSERT_FALSE(agent.add(mine));
    EXPECT_EQ(registrar.services().at("web").source, Source::api);
    EXPECT_EQ(agent.read_instance("web", "web", "host1")->service.port, 9090);

    ASSERT_FALSE(run_task(io, registrar.apply_config({declared}, {})));

    ASSERT_TRUE(run_until(io, [&] { return registrar.settled(); }));
    EXPECT_EQ(agent.read_instance("web", "web", "host1")->service.port, 8080);
    EXPECT_EQ(registrar.services().at("web").source, Source::config);
}

TEST(RegistrarOnApacheZookeeper, registers_keeps_and_removes) {
    if (!coord::ZookeeperProcess::available()) GTEST_SKIP() << "needs the package zookeeper";
    coord::ZookeeperProcess zookeeper;
    boost::asio::io_context io;
    AgentSettings settings;
    settings.connect = zookeeper.address();
    RunningAgent agent(io, settings);
    agent.start();

    ASSERT_FALSE(agent.add(test_service("web", "web-1")));
    ASSERT_FALSE(agent.add(test_service("web", "web-2")));

    ASSERT_TRUE(run_until(io, [&] {
        const auto view = agent.catalog().find_service("web");
        return view && view->instances.size() == 2;
    }));
    ASSERT_FALSE(agent.remove("web-1"));
    ASSERT_TRUE(
        run_until(io, [&] { return agent.catalog().find_service("web")->instances.size() == 1; }));
}

}  // namespace
}  // namespace agent::registry
