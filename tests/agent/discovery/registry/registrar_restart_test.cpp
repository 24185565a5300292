// What the registrar does after a restart, a lost session or a lost core.

#include "agent/discovery/registry/registrar.hpp"
#include "tests/support/registrar_test.hpp"

#include <gtest/gtest.h>

#include <fstream>
#include <map>
#include <stdexcept>

namespace agent::registry {
namespace {

using coord::run_task;
using coord::run_until;
using Kind = Rejection::Kind;
using RegistrarRestartTest = RegistrarTest;

TEST_F(RegistrarRestartTest, restarted_within_the_session_timeout_changes_nothing) {
    std::map<std::string, coord::Zxid> before;
    std::optional<coord::SessionIdentity> session;
    {
        RunningAgent agent(io, settings());
        agent.start();
        auto service = test_service("web", "web-1");
        service.checks = {test_ttl_check()};
        ASSERT_FALSE(agent.add(service));
        ASSERT_FALSE(run_task(
            io, agent.registrar().apply_config({test_service("db", "db")}, {test_ttl_check("n")})));
        agent.registrar().set_check_status("n", {Health::warning, "hm"});
        agent.registrar().set_check_status("service:web-1", {Health::passing, "fine \xff"});
        ASSERT_TRUE(run_until(io, [&] { return agent.registrar().settled(); }));
        agent.registrar().set_check_status("service:web-1", {Health::passing, "newer"});
        before = changes_of(agent);
        session = agent.client().session();
    }
    auto again = settings();
    again.resume = session;
    RunningAgent agent(io, again);
    agent.start();

    ASSERT_FALSE(run_task(
        io, agent.registrar().apply_config({test_service("db", "db")}, {test_ttl_check("n")})));
    ASSERT_TRUE(agent.await_settled());

    EXPECT_EQ(agent.client().session().id, session->id);
    EXPECT_EQ(before.size(), 3U);
    EXPECT_EQ(changes_of(agent), before);
    EXPECT_EQ(agent.registrar().service_health("db"), Health::warning);
}

TEST_F(RegistrarRestartTest, restarted_within_the_session_timeout_removes_what_was_meant_to_go) {
    std::optional<coord::SessionIdentity> session;
    {
        RunningAgent agent(io, settings());
        agent.start();
        ASSERT_FALSE(agent.add(test_service("web", "web-1")));
        ASSERT_FALSE(run_task(io, agent.registrar().apply_config({test_service("db", "db")}, {})));
        ASSERT_TRUE(run_until(io, [&] { return agent.registrar().settled(); }));
        session = agent.client().session();
    }
    {
        auto unreachable = settings();
        unreachable.connect = "127.0.0.1:1";
        unreachable.patience = std::chrono::milliseconds(10);
        RunningAgent agent(io, unreachable);
        agent.start();
        ASSERT_EQ(agent.remove("web-1")->kind, Kind::unavailable);
    }
    auto again = settings();
    again.resume = session;
    RunningAgent agent(io, again);
    agent.start();
    ASSERT_FALSE(run_task(io, agent.registrar().apply_config({}, {})));

    ASSERT_TRUE(agent.await_settled());

    EXPECT_FALSE(agent.read("/services/web/web-1@host1"));
    EXPECT_FALSE(agent.read("/services/db/db@host1"));
    EXPECT_TRUE(run_until(io, [&] {
        return file_text().find("leaving/") == std::string::npos ||
               file_text().ends_with("\"value\":null}\n");
    }));
}

TEST_F(RegistrarRestartTest, restarted_without_its_session_takes_over_the_znodes_of_the_old_one) {
    RunningAgent witness(io, {.connect = address_of(core), .node = "host2"});
    witness.start();
    {
        RunningAgent agent(io, settings());
        agent.start();
        ASSERT_FALSE(agent.add(test_service("web", "web-1")));
    }
    RunningAgent agent(io, settings());
    agent.start();

    ASSERT_TRUE(agent.await_settled());

    const auto znode = agent.read("/services/web/web-1@host1");
    ASSERT_TRUE(znode);
    EXPECT_EQ(znode->stat.ephemeral_owner, agent.client().session().id);
    ASSERT_TRUE(run_until(io, [&] {
        const auto web = witness.catalog().find_service("web");
        return web && web->instances[0].create_index == to_index(znode->stat.czxid);
    }));
    for (const auto& publication : witness.publications()) {
        for (const auto& web : publication->services) {
            const bool was_there = web.before && !web.before->instances.empty();
            EXPECT_TRUE(!was_there || (web.after && !web.after->instances.empty()));
        }
    }
}

// registrations.json as the first release wrote it, with a host and a service in maintenance.
TEST_F(RegistrarRestartTest, keeps_the_maintenance_of_the_first_release) {
    std::ofstream(directory / "registrations.json")
        << R"({"roster":"registrations","version":1})" << '\n'
        << R"({"key":"service/web-2","value":{"name":"web","id":"web-2","port":8081,"source":"api",)"
        << R"("registeredMs":1798108235575,"maintenance":{"reason":"broken disk"}}})" << '\n';
    const Drain broken_disk{.reason = "broken disk", .now = true};
    {
        auto away = settings();
        away.connect = "127.0.0.1:1";
        RunningAgent agent(io, away);
        agent.start();
        EXPECT_EQ(agent.registrar().drained().find("web-2"), broken_disk);
    }
    {
        RunningAgent agent(io, settings());
        agent.start();
        ASSERT_TRUE(agent.await_settled());
        EXPECT_EQ(agent.read_instance("web", "web-2", "host1")->drain, broken_disk);
        EXPECT_TRUE(run_until(io, [&] { return agent.read(drained_path("host1")).has_value(); }));
        const DrainTarget target{"host1", "web-2"};
        ASSERT_FALSE(run_task(io, agent.registrar().drain(target, {})));
        EXPECT_FALSE(agent.read_instance("web", "web-2", "host1")->drain);
    }
    RunningAgent agent(io, settings());
    agent.start();
    ASSERT_TRUE(agent.await_settled());
    EXPECT_FALSE(agent.read_instance("web", "web-2", "host1")->drain) << "it has ended";
}

// The agent has the services web and db, and db is drained. Then the core stops.
class DrainWithoutCore : public RegistrarTest {
protected:
    DrainWithoutCore() {
        agent.emplace(io, settings()).start();
        EXPECT_FALSE(agent->add(test_service("web", "web")));
        EXPECT_FALSE(agent->add(test_service("db", "db")));
        EXPECT_FALSE(drain({"", "db"}, Drain{"disk"}));
        core.stop();
        restart();
    }
    void restart() {
        auto hasty = settings();
        hasty.patience = std::chrono::milliseconds(10);
        agent.emplace(io, hasty).start();
    }
    std::optional<Kind> drain(const DrainTarget& target, const std::optional<Drain>& wanted) {
        const auto verdict = run_task(io, agent->registrar().drain(target, wanted));
        return verdict ? std::optional(verdict->kind) : std::nullopt;
    }
    // Whether the list of this host becomes the expected one once the core is back.
    bool is_published(const Drained& expected) {
        core.start();
        if (!agent->await_settled()) return false;
        const auto deadline = std::chrono::steady_clock::now() + coord::test_patience;
        while (std::chrono::steady_clock::now() < deadline) {
            const auto list = agent->read(drained_path("host1"));
            if (decode_drained(list ? list->data : "{}").value == expected) return true;
        }
        return false;
    }

    std::optional<RunningAgent> agent;
};

TEST_F(DrainWithoutCore, is_in_force_at_once_outlasts_a_restart_and_is_published_later) {
    const Drained expected{.host = Drain{"kernel"}, .services = {{"web", Drain{"new"}}}};

    EXPECT_EQ(drain({"", "web"}, Drain{"new"}), Kind::unpublished);
    EXPECT_EQ(drain({"", "db"}, {}), Kind::unpublished);
    EXPECT_EQ(drain({}, Drain{"kernel"}), Kind::unpublished);

    EXPECT_EQ(agent->registrar().find_instance("web")->drain, Drain{"new"});
    EXPECT_FALSE(agent->registrar().find_instance("db")->drain);
    EXPECT_EQ(agent->registrar().node().drain, Drain{"kernel"});
    restart();
    EXPECT_EQ(agent->registrar().drained(), expected);
    EXPECT_TRUE(is_published(expected));
    EXPECT_EQ(agent->read_instance("web", "web", "host1")->drain, Drain{"new"});
}

TEST_F(DrainWithoutCore, leaves_nothing_of_a_drain_that_is_refused_or_has_expired) {
    EXPECT_EQ(drain({"host2", "web"}, Drain{}), Kind::unavailable);
    EXPECT_EQ(drain({"", "typo"}, Drain{}), Kind::not_found);
    EXPECT_EQ(drain({"", "web"}, Drain{.reason = "", .until_ms = 1}), Kind::unpublished);

    EXPECT_TRUE(run_until(io, [&] { return !agent->registrar().find_instance("web")->drain; }));
    EXPECT_TRUE(is_published({.host = {}, .services = {{"db", Drain{"disk"}}}}));
    EXPECT_FALSE(agent->read(drained_path("host2")));
}

TEST_F(DrainWithoutCore, ends_with_its_service) {
    EXPECT_EQ(agent->remove("db")->kind, Kind::unavailable);

    EXPECT_TRUE(is_published({}));
}

TEST_F(RegistrarRestartTest, leaves_an_agent_alone_that_has_the_same_name_and_says_where_it_is) {
    RunningAgent first(io, settings());
    first.start();
    ASSERT_FALSE(first.add(test_service("web", "web-1")));
    AgentSettings other = settings();
    other.data_dir.clear();
    other.node_id = "another-machine";
    other.patience = std::chrono::milliseconds(1500);  // It has tried more than once.
    RunningAgent second(io, other);
    second.start();

    const auto verdict = second.add(test_service("web", "web-1"));

    ASSERT_TRUE(verdict);
    EXPECT_EQ(
        verdict->message,
        "service \"web-1\" is accepted, but not written: the agent at 10.0.0.1 has this host's "
        "name: rename or stop one of them");
    const auto owner = first.client().session().id;
    EXPECT_EQ(first.read(node_path("host1")).value().stat.ephemeral_owner, owner);
    EXPECT_EQ(first.read("/services/web/web-1@host1").value().stat.ephemeral_owner, owner);
}

TEST_F(RegistrarRestartTest, does_not_drain_an_agent_that_has_the_same_name) {
    RunningAgent first(io, settings());
    first.start();
    ASSERT_TRUE(first.await_settled());
    AgentSettings other = settings();
    other.data_dir.clear();
    other.patience = std::chrono::milliseconds(500);
    RunningAgent second(io, other);
    second.start();
    const DrainTarget host;

    EXPECT_TRUE(run_task(io, second.registrar().drain(host, Drain{"before it knows"})));

    EXPECT_FALSE(first.read(drained_path("host1")));
}

TEST_F(RegistrarRestartTest, registers_by_itself_once_the_session_of_its_forgotten_life_has_ended) {
    auto before = settings();
    before.session_timeout = std::chrono::milliseconds(400);
    {
        RunningAgent agent(io, before);
        agent.start();
        ASSERT_FALSE(agent.add(test_service("web", "web-1")));
    }
    auto forgetful = settings();
    forgetful.node_id =
        "made-anew";  // Its data directory was lost: other agents cannot know that it is the same.
    RunningAgent agent(io, forgetful);
    agent.start();

    ASSERT_TRUE(agent.await_settled());

    const auto node = agent.read(node_path("host1"));
    ASSERT_TRUE(node);
    EXPECT_EQ(node->stat.ephemeral_owner, agent.client().session().id);
    EXPECT_EQ(decode_node(node->data).value->id, "made-anew");
    EXPECT_EQ(agent.read("/services/web/web-1@host1").value().stat.ephemeral_owner,
              agent.client().session().id);
}

TEST_F(RegistrarRestartTest, registers_everything_again_after_its_session_expired) {
    RunningAgent agent(io, settings());
    agent.start();
    ASSERT_FALSE(agent.add(test_service("web", "web-1")));
    const auto lost = agent.client().session();

    // Another client with the same session closes it.
    coord::Client killer(io, {.connect = address_of(core), .resume = lost});
    killer.start();
    ASSERT_TRUE(run_until(io, [&] { return killer.state() == coord::SessionState::connected; }));
    run_task(io, killer.close(std::chrono::seconds(5)));

    ASSERT_TRUE(run_until(io, [&] {
        return agent.client().session().id != lost.id && agent.registrar().settled() &&
               agent.client().state() == coord::SessionState::connected;
    }));
    const auto znode = agent.read("/services/web/web-1@host1");
    ASSERT_TRUE(znode);
    EXPECT_EQ(znode->stat.ephemeral_owner, agent.client().session().id);
    EXPECT_EQ(agent.read("/roster/nodes/host1")->stat.ephemeral_owner, agent.client().session().id);
}

TEST_F(RegistrarRestartTest, goes_on_with_what_was_not_written_when_the_core_comes_back) {
    auto impatient = settings();
    impatient.patience = std::chrono::milliseconds(50);
    RunningAgent agent(io, impatient);
    agent.start();
    ASSERT_TRUE(agent.await_settled());
    core.stop();
    ASSERT_EQ(agent.add(test_service("web", "web-1"))->kind, Kind::unavailable);

    core.start();

    ASSERT_TRUE(run_until(io, [&] { return agent.registrar().settled(); }));
    EXPECT_TRUE(agent.read("/services/web/web-1@host1"));
}

TEST_F(RegistrarRestartTest, does_not_start_on_a_broken_file_and_leaves_it_alone) {
    for (const std::string& broken : std::vector<std::string>{
             "garbage", "{\"roster\":\"registrations\",\"version\":1}\nnot json\n"}) {
        const auto path = directory.path() / "registrations.json";
        std::ofstream(path) << broken;
        RunningAgent agent(io, settings());
        try {
            agent.start();
            ADD_FAILURE() << "it started on " << broken;
        } catch (const std::runtime_error& error) {
            const std::string line = error.what();
            EXPECT_TRUE(line.starts_with(path.string() + ":")) << line;
            EXPECT_EQ(line.find('\n'), std::string::npos);
        }
        EXPECT_EQ(file_text(), broken);
    }
}

TEST_F(RegistrarRestartTest, starts_without_a_registration_that_makes_no_sense) {
    std::ofstream(directory.path() / "registrations.json")
        << R"({"roster":"registrations","version":1}
{"key":"service/web","value":7}
{"key":"service/db","value":{"name":"db","id":"db","source":"api"}}
)";
    RunningAgent agent(io, settings());

    agent.start();

    EXPECT_EQ(agent.registrar().services().size(), 1U);
    EXPECT_TRUE(agent.registrar().services().contains("db"));
}

}  // namespace
}  // namespace agent::registry
