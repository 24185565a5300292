#include "agent/discovery/sinks/haproxy.hpp"

#include "tests/support/random_service.hpp"
#include "tests/support/sink_configs.hpp"

#include <gtest/gtest.h>

namespace {

using agent::sinks::DesiredInstance;
using agent::sinks::DesiredService;
using Lines = std::vector<std::string>;

DesiredInstance instance(const std::string& id, std::uint16_t port) {
    DesiredInstance one;
    one.id = id;
    one.node = "host1";
    one.address = "10.0.0.1";
    one.port = port;
    return one;
}

agent::sinks::DesiredSet haproxy_set(std::vector<DesiredInstance> instances) {
    return {std::make_shared<const DesiredService>(
        DesiredService{.name = "web", .instances = std::move(instances)})};
}

// From HAProxy 2.6.12, with fewer columns.
constexpr std::string_view replies = R"(New server registered.


# name
web
empty

1
# be_id be_name srv_id srv_name srv_addr srv_op_state srv_admin_state srv_uweight srv_port
3 web 2 a.host1 10.0.0.1 2 0 1 80
3 web 3 b.host1 fd00::1 0 1 1 81

# bkname/svname bkid/svid addr port - purge_delay used_cur used_max
web/a.host1 3/2 10.0.0.1 80 - 5000 4 4
web/b.host1 3/3 fd00::1 81 - 0 3 3

Can't find backend.

)";

TEST(Haproxy, names_are_readable_and_cannot_break_the_syntax) {
    EXPECT_EQ(agent::sinks::haproxy_name("web-1_a.b"), "web-1_a.b");
    EXPECT_EQ(agent::sinks::haproxy_name("a b;c/d\n"), "a:20b:3Bc:2Fd:0A");
}

TEST(Haproxy, the_file_has_a_section_for_each_service) {
    auto stands_by = instance("b", 81);
    stands_by.backup = true;
    const auto set = haproxy_set({instance("a", 80), stands_by});

    auto config = support::make_sink("edge");
    config.backend = {"retries 5"};

    const auto text = agent::sinks::haproxy_file(set, config);

    EXPECT_TRUE(text.starts_with(R"(# Written by Roster: changes by hand are lost.
global
    setenv ROSTER_SINK_edge )"))
        << text;
    EXPECT_EQ(text.substr(text.find("\nbackend")),
              R"(
backend web
    option redispatch 1
    option allbackups
    retries 5
    server a.host1 10.0.0.1:80 weight 1 pool-purge-delay 1s pool-max-conn -1 check inter 1s
    server b.host1.backup 10.0.0.1:81 weight 1 backup pool-purge-delay 1s pool-max-conn -1 check inter 1s
)");
}

TEST(Haproxy, weights_fit_and_draining_is_none) {
    auto heavy = instance("heavy", 80);
    heavy.weight = 65'535;
    auto light = instance("light", 80);
    light.weight = 2;
    auto drains = instance("drains", 80);
    drains.draining = true;

    const auto servers =
        agent::sinks::haproxy_servers(*haproxy_set({heavy, light, drains}).front(), "check");

    EXPECT_EQ(servers.at("heavy.host1").weight, 256U);
    EXPECT_EQ(servers.at("light.host1").weight, 1U);
    EXPECT_EQ(servers.at("drains.host1").weight, 0U);
    const auto with_agent = agent::sinks::haproxy_servers(
        *haproxy_set({light, instance("a", 80)}).front(), "agent-check");
    EXPECT_EQ(with_agent.at("light.host1").weight, 256U);
    EXPECT_EQ(with_agent.at("a.host1").weight, 128U);
}

TEST(Haproxy, its_replies_are_read_by_their_headers) {
    const auto backends = agent::sinks::parse_haproxy(replies);

    ASSERT_EQ(backends.size(), 2U);
    const auto& web = backends.at("web");
    EXPECT_EQ(web.size(), 2U);
    EXPECT_EQ(web.at("a.host1").address, "10.0.0.1:80");
    EXPECT_EQ(web.at("b.host1").address, "[fd00::1]:81");
    EXPECT_EQ(web.at("b.host1").admin_state, 1U);
    EXPECT_EQ(web.at("b.host1").sessions, 3U);
    EXPECT_EQ(web.at("b.host1").id, "3 4 3");
    EXPECT_TRUE(backends.at("empty").empty());
    EXPECT_TRUE(agent::sinks::parse_haproxy("web a\n# be_name srv_id\nweb\n\nname").empty());
}

TEST(Haproxy, only_differences_become_commands) {
    auto moved = instance("a", 90);
    moved.weight = 5;
    const auto set = haproxy_set({moved, instance("c", 82)});

    const auto lacks = compare_haproxy(set, agent::sinks::parse_haproxy(replies), "check inter 1s");

    EXPECT_EQ(lacks.commands,
              (Lines{"set server web/a.host1 addr 10.0.0.1 port 90",
                     "set server web/a.host1 weight 5",
                     "add server web/c.host1 10.0.0.1:82 weight 1 pool-purge-delay 1s "
                     "pool-max-conn -1 check inter 1s",
                     "enable health web/c.host1",
                     "set server web/c.host1 state ready"}));
    EXPECT_EQ(lacks.leaving, (std::map<std::string, std::size_t>{{"web/b.host1", 3}}));
    EXPECT_TRUE(lacks.settled.empty());
}

TEST(Haproxy, a_server_that_goes_stays_in_maintenance) {
    const auto set = haproxy_set({instance("a", 80)});
    auto found = agent::sinks::parse_haproxy(replies);
    auto& leaver = found["web"]["b.host1"];

    leaver.admin_state = 0;
    leaver.sessions = 0;
    EXPECT_EQ(compare_haproxy(set, found, "").commands,
              Lines{"set server web/b.host1 state maint"});
    leaver.admin_state = 1;
    const auto lacks = compare_haproxy(set, found, "");

    EXPECT_TRUE(lacks.commands.empty());
    EXPECT_TRUE(lacks.leaving.empty());
    EXPECT_EQ(lacks.settled, set);
    ASSERT_EQ(lacks.retired.at("web").size(), 1U);
    EXPECT_EQ(lacks.retired.at("web").begin()->first, "b.host1");
}

TEST(Haproxy, a_server_that_comes_back_is_used_again) {
    auto moved = instance("b", 91);
    const auto set = haproxy_set({instance("a", 80), moved});

    const auto lacks = compare_haproxy(set, agent::sinks::parse_haproxy(replies), "check");

    EXPECT_EQ(lacks.commands,
              (Lines{"set server web/b.host1 addr 10.0.0.1 port 91",
                     "enable health web/b.host1",
                     "set server web/b.host1 state ready"}));
    EXPECT_TRUE(lacks.retired.at("web").empty());
}

// From `show info` and `show env`.
TEST(Haproxy, its_process_says_whether_it_has_read_the_present_lines) {
    auto config = support::make_sink("edge");
    const auto file = agent::sinks::haproxy_file({}, config);
    const auto marker = file.substr(file.find("ROSTER_SINK"));
    const auto answers = "Name: HAProxy\nPid: 1234\n\nHAPROXY_CFGFILES=/a.cfg;/b.cfg\n\n" +
                         std::string(marker).replace(marker.find(' '), 1, "=") + "\n";

    const auto process = agent::sinks::parse_haproxy_process(answers, config);
    config.backend = {"retries 5"};

    EXPECT_EQ(process.id, 1234);
    EXPECT_EQ(process.files, (Lines{"/a.cfg", "/b.cfg"}));
    EXPECT_TRUE(process.has_lines);
    EXPECT_FALSE(agent::sinks::parse_haproxy_process(answers, config).has_lines);
    EXPECT_EQ(agent::sinks::parse_haproxy_process("Variable not found\n", config).id, 0);
}

TEST(Haproxy, an_agent_check_is_enabled_and_decides_unless_the_instance_drains) {
    auto one = instance("a", 80);
    auto found = agent::sinks::parse_haproxy(replies);
    found["web"].erase("b.host1");
    auto& server = found["web"]["a.host1"];
    const auto commands = [&] {
        return compare_haproxy(haproxy_set({one}), found, "agent-check").commands;
    };

    server.has_agent = true;
    EXPECT_EQ(commands(), (Lines{"set server web/a.host1 weight 256", "enable agent web/a.host1"}));
    server.obeys_agent = true;
    server.weight = 50;
    server.admin_state = 8;
    EXPECT_EQ(commands(), Lines{}) << "the agent has said so";
    one.draining = true;
    EXPECT_EQ(commands(), (Lines{"disable agent web/a.host1", "set server web/a.host1 weight 0"}));
    found["web"].clear();
    one.draining = false;
    EXPECT_EQ(commands().back(), "enable agent web/a.host1");
}

TEST(Haproxy, a_drained_instance_is_busy_while_it_has_sessions_under_any_of_its_names) {
    auto drains = instance("b", 81);
    drains.draining = true;
    DesiredService web{.name = "web", .instances = {drains}, .drained = {{"b", "host1"}}};
    auto found = agent::sinks::parse_haproxy(replies);
    const auto busy = [&] {
        return compare_haproxy({std::make_shared<const DesiredService>(web)}, found, "").busy;
    };

    EXPECT_EQ(busy(), std::set<std::string>{"b@host1"});
    found["web"]["b.host1"].sessions = 0;
    EXPECT_TRUE(busy().empty());
    found["web"]["b.host1.backup"].sessions = 1;
    EXPECT_EQ(busy(), std::set<std::string>{"b@host1"});
}

TEST(Haproxy, a_service_that_it_has_is_settled_and_a_missing_backend_is_told) {
    const auto set = haproxy_set({instance("a", 80)});
    auto found = agent::sinks::parse_haproxy(replies);
    found["web"].erase("b.host1");

    EXPECT_EQ(compare_haproxy(set, found, "").settled, set);
    EXPECT_EQ(compare_haproxy(set, {}, "").missing, Lines{"web"});
}

// As HAProxy 2.6.12 says it, with fewer columns.
std::string statistics(const std::string& sessions, const std::string& queued, std::string last) {
    return "# pxname,svname,qcur,qmax,scur,smax,slim,act,lastsess,last_chk,\nweb,b.host1," +
           queued + ",0," + sessions + ",4,,1," + std::move(last) + ",\"L4OK, in 1ms\",\n\n";
}

TEST(Haproxy, its_statistics_say_how_long_a_server_has_been_unused) {
    using std::chrono_literals::operator""s;
    const agent::sinks::HaproxyPlace place{"web", "b.host1", "3 4 3"};
    const auto is_unused = [&](const std::string& reply) {
        return agent::sinks::has_been_unused(reply, place, 60s);
    };

    EXPECT_TRUE(is_unused(statistics("0", "0", "60")));
    EXPECT_TRUE(is_unused(statistics("0", "0", "-1"))) << "it never had a request";
    EXPECT_FALSE(is_unused(statistics("0", "0", "59")));
    EXPECT_FALSE(is_unused(statistics("1", "0", "60")));
    EXPECT_FALSE(is_unused(statistics("0", "1", "60")));
    EXPECT_FALSE(
        agent::sinks::has_been_unused(statistics("0", "0", "60"), {"web", "a.host1", "3 4 3"}, 60s))
        << "after a reload the number is another server's";
    EXPECT_FALSE(is_unused("# pxname,svname,\n"));
    EXPECT_FALSE(is_unused("No such proxy.\n"));
    EXPECT_FALSE(is_unused(""));
}

TEST(Haproxy, what_an_operator_drained_there_is_ready_again) {
    const auto set = haproxy_set({instance("a", 80)});
    auto found = agent::sinks::parse_haproxy(replies);
    found["web"].erase("b.host1");
    found["web"]["a.host1"].admin_state = 8;

    EXPECT_EQ(compare_haproxy(set, found, "").commands,
              Lines{"set server web/a.host1 state ready"});
}

TEST(Haproxy, a_few_changes_get_the_commands_that_a_comparison_would_find) {
    support::RandomService web(250, 10);
    const auto desire = [&] {
        return std::make_shared<const DesiredService>(
            agent::sinks::desire(*web.view(), support::make_sink("edge")));
    };
    for (int i = 0; i < 1000; ++i) web.change();
    agent::sinks::SettledBackend backend{desire()};
    auto servers = agent::sinks::haproxy_servers(*backend.service, "check");
    int advanced = 0;
    for (int step = 0; step < 300; ++step) {
        web.change();
        const auto wanted = desire();
        const auto compared = agent::sinks::compare_haproxy({wanted}, {{"web", servers}}, "check");
        const auto changes = agent::sinks::advance(backend, wanted, "check");

        for (auto& [name, server] : servers) server.admin_state = 1;
        for (const auto& [name, server] : agent::sinks::haproxy_servers(*wanted, "check"))
            servers[name] = server;
        if (changes) {
            ASSERT_EQ(changes->commands, compared.commands) << step;
            ++advanced;
        } else {
            const auto settled =
                agent::sinks::compare_haproxy({wanted}, {{"web", servers}}, "check");
            backend = {wanted, settled.retired.at("web")};
        }
    }
    EXPECT_GT(advanced, 200);
}

TEST(Haproxy, it_is_asked_about_small_backends_new_drains_and_scaled_weights) {
    const auto large = agent::sinks::resize({.name = "web", .instances = {}}, 100);
    const auto advances = [&](const DesiredService& wanted, const std::string& keywords = "") {
        agent::sinks::SettledBackend backend{std::make_shared<const DesiredService>(large)};
        return advance(backend, std::make_shared<const DesiredService>(wanted), keywords)
            .has_value();
    };
    auto changed = large;
    changed.instances[7].port = 81;
    auto heavy = large;
    heavy.instances[7].weight = 1000;
    auto drained = large;
    drained.drained = {{"web-8", "example"}};

    EXPECT_TRUE(advances(changed));
    EXPECT_FALSE(advances(changed, "agent-check agent-port 81"));
    EXPECT_FALSE(advances(heavy));
    EXPECT_FALSE(advances(drained));
    EXPECT_FALSE(advances(agent::sinks::resize(large, 3)));
}

TEST(Haproxy, only_known_replies_count_as_success) {
    EXPECT_TRUE(agent::sinks::are_accepted("\nNew server registered.\n\n\n"));
    EXPECT_FALSE(agent::sinks::are_accepted("\nNew server registered.\n\nNo such server.\n"));
}

}  // namespace
