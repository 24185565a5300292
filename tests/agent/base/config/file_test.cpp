#include "agent/base/config/file.hpp"

#include "tests/agent/configuration_text.hpp"

#include <gtest/gtest.h>

#include <filesystem>
#include <fstream>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

namespace {

using agent::config::Config;
using std::chrono::milliseconds;
using tests::good;
using tests::Lines;
using tests::wrong;
using Errors = std::vector<agent::config::ConfigError>;

TEST(Config, an_empty_file_gives_the_defaults) {
    const auto config = good("");

    EXPECT_EQ(config.domain, "roster.internal");
    EXPECT_EQ(config.dns.listen, Lines{"127.0.0.1:8600"});
    EXPECT_EQ(config.coord.session_timeout, milliseconds(10'000));
    EXPECT_TRUE(config.services.empty());
}

TEST(Config, connections_are_off_unless_they_are_switched_on) {
    const auto off = good("").connections;
    const auto on = good("[connections]\nvirtual = true\nclose_dead = true\n"
                         "range = \"240.0.0.0/4\"\ncgroup = \"/a.slice/b.service\"")
                        .connections;

    EXPECT_FALSE(off.is_virtual || off.close_dead);
    EXPECT_EQ(agent::net::format(off.range), "198.18.0.0/15");
    EXPECT_EQ(
        on, (agent::config::ConnectionsConfig{true, true, {0xF000'0000, 4}, "/a.slice/b.service"}));
}

TEST(Config, a_reserved_range_and_a_control_group_outside_the_hierarchy_are_refused) {
    for (const std::string line : {"range = \"127.1.0.0/16\"",
                                   "range = \"128.0.0.0/1\"",
                                   "range = \"198.18.0.1/15\"",
                                   "range = 15",
                                   "cgroup = \"\"",
                                   "cgroup = \"system.slice\"",
                                   "cgroup = \"/a/../..\""})
        EXPECT_EQ(wrong("[connections]\n" + line).size(), 1U) << line;
}

TEST(Config, every_section_is_read) {
    const auto config = good(R"(
node = "host1"
node_id = "0b3c6f5e-8a5c-4bd9-9d3c-1c5f0ad27f11"
address = "10.0.0.1"
meta = { rack = "r1" }
data_dir = "/tmp/roster"
domain = "consul"
datacenter = "dc-2"
zone = "a"
member_path = "/clusterServers"
leave_on_terminate = false
services_dir = "/tmp/services.d"
[dns]
enabled = false
listen = ["127.0.0.1:8600", "[::1]:8600"]
workers = 2
ttl = "5s"
negative_ttl = "0s"
udp_bytes_max = 1400
udp_bytes_max_loopback = 4096
only_passing = true
reverse = ["10.0.0.0/8"]
[http]
listen = ["unix:/run/roster/http.sock"]
page = false
tls_listen = ["10.0.0.1:8501"]
tls_certificate = "/etc/roster/http.crt"
tls_key = "/etc/roster/http.key"
connections_max = 10
body_bytes_max = 2048
clients_bytes_max = 33554432
response_headers = { "X-Site" = "a" }
[coord]
connect = "zk1:2181,zk2/chroot"
listen = ["127.0.0.1:0"]
session_timeout = "4s"
[checks]
enable_script_checks = true
enable_local_script_checks = false
[log]
level = "debug"
levels = { "dns.update" = "trace" }
)");

    EXPECT_EQ(config.node, "host1");
    EXPECT_EQ(config.node_id, "0b3c6f5e-8a5c-4bd9-9d3c-1c5f0ad27f11");
    EXPECT_EQ(config.address, "10.0.0.1");
    EXPECT_EQ(config.meta.at("rack"), "r1");
    EXPECT_EQ(config.data_dir, "/tmp/roster");
    EXPECT_EQ(config.domain, "consul");
    EXPECT_EQ(config.datacenter, "dc-2");
    EXPECT_EQ(config.zone, "a");
    EXPECT_EQ(config.member_path, "/clusterServers");
    EXPECT_EQ(config.leave_on_terminate, agent::config::Leave::never);
    EXPECT_EQ(config.services_dir, "/tmp/services.d");
    EXPECT_FALSE(config.dns.enabled);
    EXPECT_EQ(config.dns.listen.size(), 2U);
    EXPECT_EQ(config.dns.workers, 2U);
    EXPECT_EQ(config.dns.ttl, std::chrono::seconds(5));
    EXPECT_EQ(config.dns.negative_ttl, std::chrono::seconds(0));
    EXPECT_EQ(config.dns.udp_bytes_max, 1400U);
    EXPECT_EQ(config.dns.udp_bytes_max_loopback, 4096U);
    EXPECT_TRUE(config.dns.only_passing);
    EXPECT_EQ(config.dns.reverse, Lines{"10.0.0.0/8"});
    EXPECT_EQ(config.http.listen, Lines{"unix:/run/roster/http.sock"});
    EXPECT_FALSE(config.http.page);
    EXPECT_EQ(config.http.tls_listen, Lines{"10.0.0.1:8501"});
    EXPECT_EQ(config.http.tls_key, "/etc/roster/http.key");
    EXPECT_EQ(config.http.connections_max, 10U);
    EXPECT_EQ(config.http.clients_bytes_max, 33'554'432U);
    EXPECT_EQ(config.http.body_bytes_max, 2048U);
    EXPECT_EQ(config.http.response_headers.at("X-Site"), "a");
    EXPECT_EQ(config.coord.connect, "zk1:2181,zk2/chroot");
    EXPECT_EQ(config.coord.listen, Lines{"127.0.0.1:0"});
    EXPECT_EQ(config.coord.session_timeout, milliseconds(4000));
    EXPECT_TRUE(config.checks.enable_script_checks);
    EXPECT_FALSE(config.checks.enable_local_script_checks);
    EXPECT_EQ(config.log.level, "debug");
    EXPECT_EQ(config.log.levels.at("dns.update"), "trace");
}

TEST(Config, an_unknown_key_names_the_nearest_known_one) {
    EXPECT_EQ(wrong("domian = \"x\"\n"), Lines{"1: domian domain"});
    EXPECT_EQ(wrong("[dns]\n\nlisen = []\n"), Lines{"3: lisen listen"});
    EXPECT_EQ(wrong("[htp]\nlisten = []\n"), Lines{"1: htp http"});
    EXPECT_EQ(wrong("[[service]]\nname = \"a\"\n[[service.check]]\nttl = \"1s\"\nnmae = \"x\"\n"),
              Lines{"5: nmae name"});
    EXPECT_EQ(wrong("[log]\ncolour = 1\n"), Lines{"2: colour"});
}

TEST(Config, a_wrong_type_says_what_was_expected_and_what_was_found) {
    EXPECT_EQ(wrong("node = 5"), Lines{"1: node"});
    EXPECT_EQ(wrong("[dns]\nenabled = \"yes\""), Lines{"2: enabled yes"});
    EXPECT_EQ(wrong("[dns]\nlisten = \"127.0.0.1:53\""),
              Lines{"2: listen 127.0.0.1:8600 127.0.0.1:53"});
    EXPECT_EQ(wrong("[coord]\nsession_timeout = 10"), Lines{"2: session_timeout 10s"});
    EXPECT_EQ(wrong("dns = 1"), Lines{"1: dns"});
    EXPECT_EQ(wrong("service = 1"), Lines{"1: service"});
    EXPECT_EQ(wrong("meta = { a = 1.5 }"), Lines{"1: meta.a"});
}

TEST(Config, a_value_out_of_range_is_refused) {
    for (const auto* text : {"[dns]\nlisten = [\"localhost:53\"]",
                             "[dns]\nlisten = [\"127.0.0.1:65536\"]",
                             "[dns]\nworkers = 0",
                             "[dns]\nttl = \"1500ms\"",
                             "[dns]\nreverse = [\"10.0.0.0/40\"]",
                             "[dns]\nallow = [\"10.0.0.0\"]",
                             "[dns]\ncookie_secrets = [\"abc\"]",
                             "[dns]\nunverified_bytes_max = 100",
                             "[http]\nlisten = [\"unix:relative\"]",
                             "[http]\nconnections_max = -1",
                             "[http]\ntls_listen = [\"10.0.0.1:8501\"]",
                             "[http]\npage = 1",
                             "[coord]\nsession_timeout = \"1ms\"",
                             "[coord]\nconnect = \"zk1:0\"",
                             "[coord]\nfour_letter_words = [\"zzzz\"]",
                             "[coord.limits]\nframe_byte_max = 4096",
                             "[log]\nlevel = \"loud\"",
                             "domain = \"a..b\"",
                             "datacenter = \"a.b\"",
                             "address = \"host\"",
                             "node_id = \"1\"",
                             "node = \"\"",
                             "member_path = \"clusterServers\"",
                             "member_path = \"/\"",
                             "member_path = \"/roster/nodes\"",
                             "[[service]]\nname = \"a\"\nport = 0",
                             "[[service]]\nname = \"a\"\nport = 65536"}) {
        EXPECT_EQ(wrong(text).size(), 1U) << text;
    }
}

TEST(Config, all_errors_are_reported_in_the_order_of_their_lines) {
    EXPECT_EQ(wrong("[http]\nconnections_max = 0\n[dns]\nworkers = 0\nx = 1\n").size(), 3U);
    EXPECT_EQ(wrong("[http]\nconnections_max = 0\n[dns]\nworkers = 0\n"),
              (Lines{"2: connections_max", "4: workers"}));
}

TEST(Config, broken_toml_has_a_line) {
    const auto errors = wrong("node = \"a\"\ndomain = \n");

    ASSERT_EQ(errors.size(), 1U);
    EXPECT_TRUE(errors[0].starts_with("2:")) << errors[0];
}

TEST(Config, a_services_file_knows_services_and_checks_only) {
    const auto parsed = agent::config::parse_services_file("node = \"a\"\n", "web.toml");

    const auto& errors = std::get<Errors>(parsed);
    ASSERT_EQ(errors.size(), 1U);
    EXPECT_EQ(agent::config::format(errors[0]),
              "web.toml:1: unknown key \"node\": choose one of check and service");
}

TEST(Config, a_file_is_loaded_and_services_d_stands_beside_it) {
    const auto folder = std::filesystem::path(testing::TempDir()) / "config_test";
    std::filesystem::create_directories(folder);
    std::ofstream(folder / "roster.toml") << "node = \"a\"\n";

    const auto loaded = agent::config::load_config(folder / "roster.toml");

    EXPECT_EQ(std::get<Config>(loaded).services_dir, folder / "services.d");
    std::filesystem::remove_all(folder);
}

TEST(Config, a_file_that_cannot_be_read_says_why) {
    const auto missing = agent::config::load_config("/nowhere/roster.toml");
    const auto folder = agent::config::load_config("/");

    EXPECT_EQ(agent::config::format(std::get<Errors>(missing).at(0)),
              "/nowhere/roster.toml: cannot open: No such file or directory");
    EXPECT_EQ(agent::config::format(std::get<Errors>(folder).at(0)), "/: is a directory");
}

TEST(Config, what_the_machine_knows_is_filled_in) {
    Config plain;
    agent::config::complete(plain);
    EXPECT_FALSE(plain.node.empty());
    EXPECT_EQ(plain.address, "127.0.0.1");

    Config listening;
    listening.node = "host1";
    listening.http.listen = {"unix:/run/x", "127.0.0.1:1", "0.0.0.0:1", "10.0.0.9:1"};
    agent::config::complete(listening);
    EXPECT_EQ(listening.node, "host1");
    EXPECT_EQ(listening.address, "10.0.0.9");
}

TEST(ConfigFile, a_name_may_say_the_domain_too) {
    const auto config =
        good("domain = \"corp.example\"\n"
             "[[dns.record]]\nname = \"www.Corp.example\"\naddress = \"10.0.0.1\"\n"
             "[[dns.record]]\nname = \"w3\"\ncname = \"www.corp.example\"\n"
             "[[dns.record]]\nname = \"mycorp.example\"\ntxt = \"a\"\n"
             "[[dns.key]]\nname = \"k\"\nsecret = \"YWJj\"\n"
             "[[dns.update]]\nkey = \"k\"\nnames = [\"*.office.corp.example\", \"a\"]\n");

    EXPECT_EQ(config.dns.records[0].name, "www.Corp.example.");
    EXPECT_EQ(config.dns.records[1].name, "w3");
    EXPECT_EQ(config.dns.records[1].cname, "www.corp.example.");
    EXPECT_EQ(config.dns.records[2].name, "mycorp.example");
    EXPECT_EQ(config.dns.updates[0].names, (Lines{"*.office", "a"}));
}

TEST(ConfigFile, the_address_of_the_node_is_one_that_others_reach) {
    EXPECT_EQ(good("address = \" [fd00::1] \"").address, "fd00::1");
    for (const auto* address :
         {"0.0.0.0", "::", "10.0.0.300", "fe80::1%eth0", "10.0.0.1:80", "host1", ""})
        EXPECT_EQ(wrong("address = \"" + std::string(address) + "\"").size(), 1U) << address;
    auto config = good("[http]\nlisten = [\"[fe80::1%eth0]:8500\", \"10.0.0.5:8500\"]");
    agent::config::complete(config);
    EXPECT_EQ(config.address, "10.0.0.5");
}

TEST(ConfigFile, an_agent_that_follows_a_part_needs_somebody_to_ask) {
    const std::string asked = "[catalog]\nfollow = 'asked'\n";
    const auto config = good(asked + "always = ['web-*']\nservers = ['http://[::1]:8500/']");
    EXPECT_EQ(config.catalog.follow, agent::config::Follow::asked);
    EXPECT_EQ(config.catalog.servers, Lines{"http://[::1]:8500"});
    EXPECT_EQ(wrong("coord.connect = 'zk:2181'\n" + asked).size(), 1U);
    for (const auto* keys : {"follow = 'some'",
                             "always = ['*-web']",
                             "keep = '0s'",
                             "servers = ['10.0.0.1:8500']",
                             "servers = ['http://10.0.0.1:8500/v1']"})
        EXPECT_EQ(wrong("[catalog]\n" + std::string(keys)).size(), 1U) << keys;
}

TEST(ConfigFile, alerts_go_to_a_program_and_never_to_a_shell) {
    const auto config = good("[alerts]\ncommand = [\"/bin/tell\", \"ops\"]\ntimeout = \"3s\"");
    EXPECT_EQ(config.alerts.command, (Lines{"/bin/tell", "ops"}));
    EXPECT_EQ(config.alerts.timeout, std::chrono::seconds(3));
    for (const auto* keys : {"command = \"/bin/tell ops\"",
                             "command = [\"tell\"]",
                             "timeout = \"0s\"",
                             "commands = []"})
        EXPECT_EQ(wrong("[alerts]\n" + std::string(keys)).size(), 1U) << keys;
}

}  // namespace
