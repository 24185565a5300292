#include "agent/base/config/consul_services.hpp"

#include "tests/agent/configuration_text.hpp"

#include <gtest/gtest.h>

#include <string>
#include <vector>

namespace {

using tests::Lines;

agent::config::ServicesFile services_in(const std::string& text,
                                        const std::string& file = "a.json",
                                        Lines* warnings = nullptr) {
    std::vector<agent::config::ConfigError> found;
    const auto parsed =
        agent::config::parse_services_file(text, file, agent::config::Scripts::allowed, &found);
    for (const auto& warning : found)
        if (warnings != nullptr) warnings->push_back(warning.file + ":" + tests::gist(warning));
    if (const auto* errors = std::get_if<std::vector<agent::config::ConfigError>>(&parsed)) {
        for (const auto& error : *errors) ADD_FAILURE() << agent::config::format(error);
        return {};
    }
    return std::get<agent::config::ServicesFile>(parsed);
}

Lines faults_of(const std::string& text, const std::string& file = "a.json") {
    const auto parsed = agent::config::parse_services_file(text, file);
    Lines found;
    if (const auto* errors = std::get_if<std::vector<agent::config::ConfigError>>(&parsed))
        for (const auto& error : *errors) found.push_back(error.file + ":" + tests::gist(error));
    return found;
}

const char* const expected = R"(
[[service]]
id = "web-1"
name = "web"
port = 8080
address = "10.0.0.5"
tags = ["a", "b"]
meta = { Version = "1", "b-c" = "\u0007\"" }
weights = { passing = 5, warning = 0 }
enable_tag_override = true
tagged_addresses = { lan = { address = "10.0.0.6", port = 80 }, wan = { address = "web.example" } }
[[service.check]]
id = "alive"
http = "http://localhost/health"
method = "POST"
header = { X-A = ["1", "2"] }
interval = "10s"
timeout = "1s"
deregister_critical_after = "90m"
fall = 3
initial_status = "passing"
[[service.check]]
ttl = "30s"
)";

void expect_same(const agent::config::ServicesFile& file) {
    const auto service = services_in(expected, "a.toml").services.at(0);
    ASSERT_EQ(file.services.size(), 1U);
    EXPECT_EQ(file.services[0], service);
}

TEST(ConsulServices, in_json_are_read_in_every_spelling_of_consul) {
    expect_same(services_in(R"({"service": {"id": "web-1", "name": "web", "port": "8080",
        "address": "10.0.0.5 ", "tags": ["a", "b"], "meta": {"Version": "1", "b-c": "\u0007\""},
        "weights": {"passing": 5, "warning": 0}, "enable_tag_override": true, "token": "x",
        "tagged_addresses": {"lan": {"address": "10.0.0.6", "port": 80}, "wan": "web.example"},
        "check": {"check_id": "alive", "http": "http://localhost/health", "method": "POST",
                  "header": {"X-A": ["1", "2"]}, "interval": "10s", "timeout": "1s",
                  "deregister_critical_service_after": "90m", "failures_before_critical": 3,
                  "status": "passing"},
        "checks": [{"ttl": "30s"}]}})"));
    // As Go writes it for the API: what was not given is there, too.
    expect_same(services_in(R"({"ID": "web-1", "Name": "web", "Port": 8080, "Address": "10.0.0.5",
        "Tags": ["a", "b"], "Meta": {"Version": "1", "b-c": "\u0007\""}, "Kind": "",
        "Weights": {"Passing": 5, "Warning": 0}, "EnableTagOverride": true, "SocketPath": "",
        "TaggedAddresses": {"lan": {"Address": "10.0.0.6", "Port": 80},
                            "wan": {"Address": "web.example", "Port": 0}},
        "Check": null, "Namespace": "default", "Connect": null, "Proxy": {},
        "Checks": [{"CheckID": "alive", "HTTP": "http://localhost/health", "Method": "POST",
                    "Header": {"X-A": ["1", "2"]}, "Interval": 10000000000, "Timeout": "1s",
                    "DeregisterCriticalServiceAfter": "90m", "FailuresBeforeCritical": 3,
                    "Status": "passing", "TTL": "", "TLSSkipVerify": false, "Notes": ""},
                   {"TTL": "30s"}]})"));
}

TEST(ConsulServices, in_hcl_are_read) {
    expect_same(services_in(R"(service {
  id = "web-1"
  name = "web"
  port = 8080
  address = "10.0.0.5"
  tags = ["a", "b"]
  meta { Version = "1", "b-c" = "\u0007\"" }
  weights { passing = 5, warning = 0 }
  enable_tag_override = true
  tagged_addresses { lan { address = "10.0.0.6", port = 80 }, wan { address = "web.example" } }
  check {
    id = "alive"
    http = "http://localhost/health"
    method = "POST"
    header { X-A = ["1", "2"] }
    interval = "10s"
    timeout = "1s"
    deregister_critical_service_after = "90m"
    failures_before_critical = 3
    status = "passing"
  }
  check { ttl = "30s" }
})",
                            "a.hcl"));
}

TEST(ConsulServices, may_be_several_with_checks_beside_them) {
    const auto file = services_in(R"({"services": [{"name": "a"}, {"Name": "b", "ID": "b1"}],
        "service": {"name": "c"},
        "checks": [{"id": "x", "name": "x", "ttl": "1m", "service_id": "b1"},
                   {"name": "disk", "ttl": "1m"}]})");

    ASSERT_EQ(file.services.size(), 3U);
    EXPECT_EQ(file.services[1].checks.at(0).id, "x");
    EXPECT_EQ(file.node_checks.at(0).name, "disk");
}

TEST(ConsulServices, may_be_only_checks_also_of_a_service_elsewhere) {
    const auto one = services_in(R"({"check": {"name": "disk", "ttl": "1m"}})");
    const auto two = services_in(R"(checks = [{ name = "a", service_id = "web", ttl = "1m" }]
                                    check { id = "b", tcp = ":9001", interval = "1s" })",
                                 "a.hcl");

    EXPECT_TRUE(one.services.empty());
    EXPECT_EQ(one.node_checks.at(0).id, "disk");
    EXPECT_EQ(two.node_checks.at(0).service_id, "web");
    EXPECT_EQ(two.node_checks.at(1).service_id, "");
    EXPECT_EQ(
        faults_of(R"({"check": {"name": "a", "ServiceID": "web", "ttl": "1m", "repair": "x"}})"),
        Lines{"a.json:1: repair"});
}

TEST(ConsulServices, a_check_beside_its_service_has_its_name_as_id_if_it_has_one) {
    const auto file = services_in(R"({"service": {"name": "a"}, "checks": [
        {"service_id": "a", "ttl": "1m"}, {"service_id": "a", "name": "b", "ttl": "1m"},
        {"service_id": "a", "ttl": "2m"}]})");

    Lines ids;
    for (const auto& check : file.services.at(0).checks) ids.push_back(check.id);
    EXPECT_EQ(ids, (Lines{"service:a", "b", "service:a:3"}));
}

TEST(ConsulServices, with_only_comments_declare_nothing) {
    for (const auto* name : {"a.hcl", "a.json", "standard input"}) {
        for (const auto* text : {"", "\r\n", "# service {\n// }", "/* {\"name\": \"a\"} */", "{}"})
            EXPECT_TRUE(services_in(text, name).services.empty()) << name << text;
        EXPECT_FALSE(faults_of("/* service {}", name).empty()) << name;
        EXPECT_FALSE(faults_of("{\"name\": \"a\"}\n/* b\n", name).empty()) << name;
    }
}

TEST(ConsulServices, a_label_is_the_name_or_else_the_id) {
    const auto file = services_in(R"(
        service "proxy" { check "alive" { ttl = "1m" } }
        service "web-1" {
          name = "web"
          tagged_addresses "lan" { address = "10.0.0.6" }
          tagged_addresses "wan" { address = "10.0.0.7" }
          ports "http" { port = 80, default = true }
        }
        service "meta" {}
        check "disk" { ttl = "1m" })",
                                  "a.hcl");

    ASSERT_EQ(file.services.size(), 3U);
    EXPECT_EQ(file.services[0].name + " " + file.services[0].checks.at(0).name, "proxy alive");
    EXPECT_EQ(file.services[1].name + " " + file.services[1].id, "web web-1");
    EXPECT_EQ(file.services[1].tagged_addresses.size(), 2U);
    EXPECT_EQ(file.services[1].ports.at(0).name, "http");
    EXPECT_EQ(file.services[2].name, "meta");
    EXPECT_EQ(file.node_checks.at(0).id, "disk");
    EXPECT_FALSE(faults_of("service { meta { port = \"80\" } }", "a.hcl").empty());
}

TEST(ConsulServices, in_json_that_was_made_from_hcl_have_lists_of_blocks) {
    const auto file = services_in(R"({"service": [{"web": [{"port": 80, "meta": [{"a": "1"}],
        "weights": [{"passing": 3}], "tagged_addresses": [{"lan": [{"address": "10.0.0.6"}]}],
        "check": [{"http": "http://a/", "interval": "1s", "header": [{"A": ["b"]}]}]}]}]})");

    const auto& web = file.services.at(0);
    EXPECT_EQ(web.name + web.meta.at("a") + web.tagged_addresses.at("lan").address, "web110.0.0.6");
    EXPECT_EQ(web.weights.passing, 3);
    EXPECT_EQ(web.checks.at(0).header.size(), 1U);
}

TEST(ConsulServices, a_duration_needs_its_unit) {
    for (const std::string number : {"30", "0.5", "30000", "86400000", "-1"}) {
        for (const std::string key : {"ttl", "timeout", "deregister_critical_service_after"}) {
            const auto faults = faults_of("check {\nname = \"a\"\n" + key + " = " + number + "\n" +
                                              (key == "ttl" ? "}" : "ttl = \"1m\" }"),
                                          "a.hcl");
            EXPECT_TRUE(faults.size() == 1 && faults[0].starts_with("a.hcl:3:")) << key << number;
        }
        EXPECT_FALSE(faults_of(R"({"Name": "a", "Check": {"TTL": )" + number + "}}").empty());
    }
}

TEST(ConsulServices, are_recognised_without_a_known_ending) {
    EXPECT_EQ(services_in("\n{\"name\": \"a\"}", "standard input").services.at(0).name, "a");
    EXPECT_EQ(services_in("# a\nname = \"a\"", "standard input").services.at(0).name, "a");
    EXPECT_EQ(services_in("// a\n{\"name\": \"a\"}", "-").services.at(0).name, "a");
    EXPECT_EQ(services_in("# a\n[[service]]\nname = \"a\"", "-").services.at(0).name, "a");
    EXPECT_EQ(services_in("[[service]]\nname = \"a\"", "standard input").services.at(0).name, "a");
}

TEST(ConsulServices, with_unknown_or_wrong_keys_are_refused_with_their_lines) {
    EXPECT_EQ(faults_of("{\n\"Name\": \"a\",\n\"prot\": 8080}"), Lines{"a.json:3: prot port a"});
    EXPECT_EQ(
        faults_of("{\"services\": [{\"name\": \"a\"},\n{\"name\": \"b\",\n\"port\": \"http\"}]}"),
        Lines{"a.json:3: port http b"});
    EXPECT_EQ(faults_of("{\"name\": \"a\",\n\"check\": {\"ttl\": \"1m\",\n \"notse\": \"x\"}}"),
              Lines{"a.json:3: notse notes a"});
    EXPECT_EQ(faults_of("{\"services\": [{\"name\": \"a\"},\n{\"name\": \"a\"}]}"),
              Lines{"a.json:2: a"});
    for (const auto* text : {"[]",
                             "1",
                             "\"a\"",
                             "{\"service\": [1]}",
                             "{\"services\": [[]]}",
                             "{\"name\": \"a\", \"checks\": [1]}",
                             "{\"name\": \"a\", \"Name\": \"b\"}",
                             "{\"name\": \"a\", \"meta\": [1]}",
                             "{\"name\": \"a\", \"weights\": 1}",
                             "{\"name\": \"a\", \"checks\": [{}]}",
                             "{\"name\": \"a\", \"port\": -1}",
                             "{\"service\": {\"name\": \"a\"}, \"datacentre\": \"x\"}"}) {
        EXPECT_FALSE(faults_of(text).empty()) << text;
        for (const auto& line : faults_of(text)) EXPECT_TRUE(line.starts_with("a.json:1:")) << line;
    }
}

TEST(ConsulServices, tell_what_has_no_effect_here) {
    Lines warnings;
    const auto file = services_in(
        "{\"name\": \"a\",\n\"connect\": {\"sidecar_service\": {}}}", "a.json", &warnings);

    EXPECT_EQ(file.services.size(), 1U);
    EXPECT_EQ(warnings, Lines{"a.json:2: connect"});
}

}  // namespace
