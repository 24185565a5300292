#include "modules/containers/container.hpp"

#include "agent/base/model/field_reader.hpp"
#include "agent/base/model/json_writer.hpp"
#include "agent/discovery/sources/labels.hpp"

#include <gtest/gtest.h>

#include <csignal>
#include <string>
#include <vector>

namespace {

using agent::containers::Container;
using agent::containers::ContainerPort;
using agent::containers::parse_container;
using agent::sources::Labels;

Container inspected(const std::string& fields) {
    const auto read =
        parse_container(R"({"Id":"1","Name":"/web1","State":{"Status":"running"},)" + fields + "}");
    EXPECT_EQ(read.error, "");
    return read.value.value_or(Container());
}

TEST(Container, has_the_state_that_the_engine_reports_and_survives_the_way_to_the_agent) {
    const auto container = parse_container(R"({"Id":"1","Name":"/web1","RestartCount":2,"New":[],
        "State":{"Status":"running","ExitCode":-1,"StartedAt":"1970-01-01T00:00:01.123456789Z",
                 "FinishedAt":"0001-01-01T00:00:00Z",
                 "Health":{"Status":"unhealthy","Log":[{"Output":"old"},{"Output":"no\ndisk\n"}]}},
        "Config":{"StopSignal":"SIGQUIT","Labels":{"roster.name":"web"},"Env":null},
        "HostConfig":{"RestartPolicy":{"Name":"always"}},
        "NetworkSettings":{"Networks":{"a":{"IPAddress":"10.0.0.2"},"b":{"IPAddress":""}}}})")
                               .value.value();

    EXPECT_EQ(container.name, "web1");
    EXPECT_EQ(container.started_ms, 1123);
    EXPECT_EQ(container.finished_ms, 0);
    EXPECT_EQ(container.health_output, "no\\ndisk");
    EXPECT_EQ(container.stop_signal, SIGQUIT);
    EXPECT_TRUE(container.has_restart_policy);
    EXPECT_EQ(container.addresses, (Labels{{"a", "10.0.0.2"}}));
    agent::JsonWriter sent;
    sent.put_fields(container);
    EXPECT_EQ(agent::decode_fields<Container>(sent.finish()).value, container);
}

TEST(Container, a_port_has_the_binding_that_most_clients_can_reach) {
    const auto container = inspected(R"("Config":{"ExposedPorts":{"53/udp":{},"443/tcp":{}}},
        "HostConfig":{"PortBindings":{"80/tcp":[{"HostIp":"","HostPort":""}]}},
        "NetworkSettings":{"Ports":{"443/tcp":null,"80/tcp":[{"HostIp":"127.0.0.1","HostPort":"1"},
            {"HostIp":"::","HostPort":"2"},{"HostIp":"0.0.0.0","HostPort":"3"}]}})");

    EXPECT_EQ(container.ports,
              (std::vector<ContainerPort>{{80, false, true, "", 3}, {443}, {53, true}}));
}

TEST(Container, keeps_only_what_can_declare_a_service) {
    const auto labels_of = [](const std::string& variables, const std::string& labels) {
        return inspected(R"("Config":{"Env":[)" + variables + R"(],"Labels":{)" + labels + "}}")
            .labels;
    };

    EXPECT_EQ(
        labels_of(
            R"("SERVICE_NAME=a","SERVICE_TEAM=x=y","SERVICE_PWD=p","SERVICE_DB=pg://u:p@h","DB=p")",
            R"("SERVICE_NAME":"b","other":"c")"),
        (Labels{{"SERVICE_NAME", "b"}, {"SERVICE_TEAM", "x=y"}}));
    EXPECT_EQ(labels_of(R"("SERVICE_NAME=a")", R"("roster.name":"b","traefik.enable":"true")"),
              (Labels{{"roster.name", "b"}, {"traefik.enable", "true"}}));
    EXPECT_EQ(labels_of(R"("SERVICE_IGNORE=1")", R"("com.docker.compose.service":"of an image")"),
              (Labels{{"SERVICE_IGNORE", "1"}}));
    EXPECT_EQ(labels_of(R"("SERVICE_URL=a")", R"("traefik.enable":"true")"), Labels());
    EXPECT_EQ(labels_of("", R"("roster.name":"b","com.docker.compose.oneoff":"True")"), Labels());
}

TEST(Container, values_lose_the_quotes_and_the_cr_of_an_env_file) {
    const auto container =
        inspected(R"("Config":{"Env":["SERVICE_NAME=\"a\"\r"],"Labels":{"roster.tags":"'b,c'"}})");

    EXPECT_EQ(container.labels, (Labels{{"SERVICE_NAME", "a"}, {"roster.tags", "b,c"}}));
}

TEST(Container, has_a_health_only_if_it_has_a_health_check) {
    const auto health_of = [](const std::string& status, const std::string& test) {
        return parse_container(R"({"Name":"a","State":{"Status":"running","Health":{"Status":")" +
                               status + R"("}},"Config":{"Healthcheck":{"Test":[")" + test +
                               R"("]}}})")
            .value.value()
            .health;
    };

    EXPECT_EQ(health_of("reset", "CMD"), "reset");
    EXPECT_EQ(health_of("reset", "NONE"), "");
    EXPECT_EQ(health_of("", "CMD-SHELL"), "starting");
}

TEST(Container, a_port_that_was_asked_for_but_not_bound_is_not_published) {
    const auto container =
        inspected(R"("HostConfig":{"PortBindings":{"80/tcp":[{"HostPort":"80"}]}})");

    EXPECT_EQ(container.ports, (std::vector<ContainerPort>{{80}}));
}

TEST(Container, stays_healthy_through_a_restart_of_the_engine_but_not_its_own) {
    const auto health_if_started = [](const std::string& time) {
        return parse_container(R"({"Name":"a","State":{"Status":"running","StartedAt":")" + time +
                               R"(","Health":{"Status":"starting",
                                  "Log":[{"Start":"2026-01-02T00:00:00Z","ExitCode":0}]}}})")
            .value.value()
            .health;
    };

    EXPECT_EQ(health_if_started("2026-01-01T00:00:00Z"), "healthy");
    EXPECT_EQ(health_if_started("2026-01-03T00:00:00Z"), "starting");
}

TEST(Container, the_list_tells_of_a_stop_that_newer_podmans_call_running) {
    const auto listed = agent::containers::parse_container_list(
        R"([{"Id":"1","State":"running","Status":"Stopping"}])");

    EXPECT_EQ(listed.value.value().at("1"), "stopping");
}

TEST(Container, an_event_of_a_network_names_its_container) {
    const auto id_of = [](const std::string& action, const std::string& actor) {
        return agent::containers::parse_event(R"({"Type":"network","Action":")" + action +
                                              R"(","Actor":)" + actor + "}")
            .value.value()
            .id;
    };

    EXPECT_EQ(id_of("disconnect", R"({"ID":"net","Attributes":{"container":"1"}})"), "1");
    EXPECT_EQ(id_of("disconnect", R"({"ID":"1"})"), "1") << "Podman";
    EXPECT_EQ(id_of("create", R"({"ID":"net"})"), "");
}

TEST(Container, a_reply_that_is_none_is_refused) {
    for (const auto* text : {"", "[]", "{}", R"({"Name":"/a","State":7})"})
        EXPECT_FALSE(parse_container(text).value) << text;
    for (const auto* text : {"{}", "[7]", R"([{"Id":"../../secrets"}])"})
        EXPECT_FALSE(agent::containers::parse_container_list(text).value) << text;
    EXPECT_FALSE(agent::containers::parse_event(R"({"Actor":{"ID":"a/kill?"}})").value);
}

}  // namespace
