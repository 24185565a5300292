#include "modules/containers/declaration.hpp"

#include "agent/base/model/service.hpp"
#include "agent/discovery/sources/labels.hpp"
#include "modules/containers/container.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <string>
#include <utility>
#include <vector>

namespace {

using agent::sources::Labels;
using testing::ElementsAre;
using testing::HasSubstr;

struct ContainerDeclaration : testing::Test {
    std::vector<agent::ServiceDefinition> services(Labels labels) {
        container.labels = std::move(labels);
        left_out = {};
        auto read = read_declaration(container, rules, left_out);
        fault = read.error;
        auto declared = std::move(read.value).value_or(agent::containers::Declaration());
        check_faults = std::move(declared.check_faults);
        return std::move(declared.services);
    }
    // "id name address:port" of each
    std::vector<std::string> lines(Labels labels) {
        std::vector<std::string> all;
        for (const auto& one : services(std::move(labels)))
            all.push_back(one.id + " " + one.name + " " + one.address + ":" +
                          std::to_string(one.port));
        return all;
    }
    void publish_443() { container.ports[1] = {443, false, true, "", 32001}; }

    agent::containers::Container container{
        .name = "web1",
        .image = "example.org:5000/shop/nginx:1.2",
        .status = "running",
        .network_mode = "front",
        .addresses = {{"back", "10.1.0.2"}, {"front", "10.2.0.2"}},
        .ports = {{80, false, true, "", 32000}, {443}}};
    agent::containers::DeclarationRules rules{{}, "host1", "10.0.0.1"};
    std::string fault;
    Labels check_faults;
    agent::sources::LeftOut left_out;
};

TEST_F(ContainerDeclaration, has_the_address_and_port_at_which_clients_reach_it) {
    EXPECT_THAT(lines({{"roster.name", "web"}}), ElementsAre("web1 web :32000"));
    rules.config.uses_own_address = true;
    Labels labels{{"roster.name", "web"}, {"roster.port", "443"}};
    EXPECT_THAT(lines(labels), ElementsAre("web1 web 10.2.0.2:443"));
    labels["roster.network"] = "back";
    EXPECT_THAT(lines(labels), ElementsAre("web1 web 10.1.0.2:443"));
    container.network_mode = "host";
    EXPECT_THAT(lines(labels), ElementsAre("web1 web :443"));
}

TEST_F(ContainerDeclaration, names_what_is_wrong) {
    publish_443();
    container.ports.push_back({9000, false, true, "127.0.0.1", 9000});
    const std::vector<std::pair<Labels, std::string>> cases{
        {{{"roster.name", "web"}}, "80, 443"},
        {{{"roster.name", "web"}, {"roster.port", "70000"}}, "roster.port"},
        {{{"roster.name", "web"}, {"roster.port", "81"}}, "not published"},
        {{{"roster.name", "web"}, {"roster.port", "32000"}}, "inside the container, 80"},
        {{{"roster.name", "web"}, {"roster.port", "9000"}}, "127.0.0.1"},
        {{{"roster.name", "consul"}, {"roster.port", "80"}}, "consul"},
        {{{"roster.nmae", "web"}}, "roster.nmae"},
        {{{"roster.port", "80"}}, "roster.name"}};
    for (const auto& [labels, words] : cases) {
        EXPECT_TRUE(services(labels).empty());
        EXPECT_THAT(fault, HasSubstr(words));
    }
}

TEST_F(ContainerDeclaration, an_odd_label_is_left_out_and_named_without_its_value) {
    const std::string large = "HUSH" + std::string(70'000, 'x');
    const std::vector<std::pair<Labels, std::string>> cases{
        {{{"roster.name", "web"}, {"roster.check", "HUSH"}}, "roster.check"},
        {{{"roster.name", "web"}, {"roster.check", "unix:/HUSH://"}}, "roster.check"},
        {{{"roster.name", "web"}, {"roster.id", large}}, "roster.id"},
        {{{"roster.name", "web"}, {"roster.tags", large}}, "tags"},
        {{{"roster.name", "web"}, {"roster.warm_up", "HUSH"}}, "roster.warm_up"},
        {{{"SERVICE_NAME", "web"}, {"SERVICE_NOTES", large}}, "SERVICE_NOTES"},
        {{{"SERVICE_NAME", "web"}, {"SERVICE_A.B", "HUSH"}}, "SERVICE_A.B"},
        {{{"SERVICE_CHECK_TTL", "HUSH"}}, "SERVICE_CHECK_TTL"},
        {{{"SERVICE_CHECK_HTTP", "HUSH"}}, "SERVICE_CHECK_HTTP"},
        {{{"SERVICE_CHECK_HTTP_HEADER", "HUSH"}}, "SERVICE_CHECK_HTTP_HEADER"},
        {{{"SERVICE_CHECK_GRPC", "1"}, {"SERVICE_CHECK_GRPC_USE_TLS", "HUSH"}}, "USE_TLS"},
        {{{"SERVICE_CHECK_TCP", "1"}, {"SERVICE_CHECK_INITIAL_STATUS", "HUSH"}}, "INITIAL_STATUS"}};
    for (const auto& [labels, words] : cases) {
        const auto registered = services(labels);
        ASSERT_EQ(registered.size(), 1U) << words;
        EXPECT_TRUE(registered[0].meta.empty() && registered[0].tags.empty()) << words;
        EXPECT_THAT(left_out.text(), HasSubstr(words));
        EXPECT_THAT(left_out.text(), testing::Not(HasSubstr("HUSH")));
    }
}

TEST_F(ContainerDeclaration, warms_up_as_its_label_says) {
    const auto registered = services({{"roster.name", "web"}, {"roster.warm_up", "1m"}});

    EXPECT_EQ(registered.at(0).warm_up, std::chrono::minutes(1));
}

TEST_F(ContainerDeclaration, a_label_that_was_meant_as_a_check_keeps_its_service_from_passing) {
    for (const auto& [key, value] : Labels{{"roster.check", "health"},
                                           {"roster.checks", "tcp"},
                                           {"roster.healthcheck", "/up"},
                                           {"SERVICE_CHECK_HTTP", "health"},
                                           {"SERVICE_CHECK_HTPP", "/up"},
                                           {"SERVICE_CHEK_TCP", "true"},
                                           {"SERVICE_32000_CHECK_HTTP", "/up"}}) {
        const auto id = services({{"SERVICE_NAME", "web"}, {key, value}}).at(0).id;
        EXPECT_THAT(check_faults[id], HasSubstr(key));
        EXPECT_THAT(left_out.text(), HasSubstr(key));
    }
}

TEST_F(ContainerDeclaration, another_unknown_label_is_only_named) {
    for (const auto* key : {"SERVICE_CHECK_UPDATES",
                            "SERVICE_CHECK_TLS",
                            "SERVICE_9000_CHECK_TCP",
                            "SERVICE_32000_NAME",
                            "roster.check-listener"}) {
        EXPECT_EQ(services({{"SERVICE_NAME", "web"}, {key, "false"}}).size(), 1U);
        EXPECT_EQ(check_faults, Labels()) << key;
        EXPECT_THAT(left_out.text(), HasSubstr(key));
    }
    services({{"SERVICE_NAME", "web"}, {"SERVICE_443_CHECK_TCP", "1"}, {"SERVICE_32000_URL", "a"}});
    EXPECT_TRUE(left_out.empty());
}

TEST_F(ContainerDeclaration, traefik_gets_no_route_to_another_port_than_was_meant) {
    Labels labels{{"roster.name", "web"},
                  {"traefik.enable", "true"},
                  {"traefik.http.services.a.loadbalancer.server.port", "443"},
                  {"traefik.http.services.a.loadbalancer.server.scheme", "https"}};
    EXPECT_THAT(services(labels).at(0).tags, ElementsAre("traefik.enable=false"));
    labels["traefik.http.services.b.loadbalancer.server.port"] = "80";
    EXPECT_THAT(services(labels).at(0).tags,
                ElementsAre("traefik.enable=true",
                            "traefik.http.services.b.loadbalancer.server.port=32000"));
}

TEST_F(ContainerDeclaration, traefik_gets_no_route_for_http_to_the_port_for_tcp) {
    const Labels labels{{"roster.name", "web"},
                        {"traefik.http.routers.a.rule", "Host(`a`)"},
                        {"traefik.http.services.a.loadbalancer.server.port", "HUSH"},
                        {"traefik.tcp.services.b.loadbalancer.server.port", "80"}};
    EXPECT_THAT(services(labels).at(0).tags,
                ElementsAre("traefik.tcp.services.b.loadbalancer.server.port=32000"));
    EXPECT_THAT(left_out.text(), HasSubstr("server.port"));
    EXPECT_THAT(left_out.text(), testing::Not(HasSubstr("HUSH")));
}

TEST_F(ContainerDeclaration, traefik_gets_no_route_to_a_service_that_has_lost_its_tags) {
    const Labels labels{{"roster.name", "web"},
                        {"traefik.http.middlewares.a.basicauth.users", std::string(70'000, 'x')}};
    EXPECT_THAT(services(labels).at(0).tags, ElementsAre("traefik.enable=false"));
}

TEST_F(ContainerDeclaration, one_port_does_not_keep_the_others_out) {
    container.ports[1] = {80, true, true, "", 32001};
    EXPECT_THAT(lines({{"SERVICE_80_NAME", "web"}, {"SERVICE_ID", "a"}}),
                ElementsAre("a web :32000", "a:80:udp web :32001"));
    publish_443();
    EXPECT_THAT(lines({{"SERVICE_80_NAME", "consul"}, {"SERVICE_443_NAME", "web"}}),
                ElementsAre("host1:web1:443 web :32001"));
    EXPECT_THAT(left_out.text(), HasSubstr("consul"));
}

TEST_F(ContainerDeclaration, a_switch_has_the_usual_spellings) {
    for (const auto* yes : {"1", "True", "yes", "on"}) {
        const auto check = services({{"SERVICE_CHECK_GRPC", yes},
                                     {"SERVICE_CHECK_GRPC_USE_TLS", yes},
                                     {"SERVICE_CHECK_TLS_SKIP_VERIFY", yes}})
                               .at(0)
                               .checks.at(0);
        EXPECT_TRUE(check.grpc_use_tls && check.tls_skip_verify) << yes;
        EXPECT_THAT(lines({{"roster.name", "web"}, {"roster.ignore", yes}}), ElementsAre());
        EXPECT_EQ(fault, "");
    }
    EXPECT_FALSE(services({{"SERVICE_CHECK_GRPC", "1"}, {"SERVICE_CHECK_GRPC_USE_TLS", "0"}})
                     .at(0)
                     .checks.at(0)
                     .grpc_use_tls);
    EXPECT_EQ(services({{"roster.name", "web"}, {"roster.meta.check-listener", "0"}})
                  .at(0)
                  .meta.at("check-listener"),
              "false");
}

TEST_F(ContainerDeclaration, a_port_of_a_routed_network_is_on_the_containers_address) {
    container.ports[0].host_port = 0;
    EXPECT_THAT(lines({{"roster.name", "web"}}), ElementsAre("web1 web 10.2.0.2:80"));
    container.ports[0].host_address = "::";
    EXPECT_THAT(lines({{"roster.name", "web"}}), ElementsAre());
}

TEST_F(ContainerDeclaration, checks_and_traefik_use_the_published_port) {
    publish_443();
    const auto service = services({{"roster.name", "web"},
                                   {"roster.check", "/health, tcp"},
                                   {"traefik.http.services.a.loadbalancer.server.port", "443"}})
                             .at(0);

    EXPECT_EQ(service.port, 32001);
    EXPECT_THAT(service.tags,
                ElementsAre("traefik.http.services.a.loadbalancer.server.port=32001"));
    EXPECT_EQ(service.checks.at(0).http, "http://10.0.0.1:32001/health");
    EXPECT_EQ(service.checks.at(1).tcp, "10.0.0.1:32001");
}

TEST_F(ContainerDeclaration, follows_the_rules_of_registrator) {
    EXPECT_THAT(lines({{"SERVICE_TAGS", "a"}}), ElementsAre("host1:web1:80 nginx :32000"));
    publish_443();
    container.ports.push_back({53, true, true, "", 53});
    const Labels labels{{"SERVICE_NAME", "shop"},
                        {"SERVICE_80_NAME", "web"},
                        {"SERVICE_80_CHECK_HTTP", "/up"},
                        {"SERVICE_CHECK_INTERVAL", "3s"},
                        {"SERVICE_REGION", "west"},
                        {"SERVICE_443_IGNORE", "1"}};

    EXPECT_THAT(lines(labels),
                ElementsAre("host1:web1:80 web :32000", "host1:web1:53:udp shop-53 :53"));
    const auto both = services(labels);
    EXPECT_EQ(both[0].checks.at(0).http, "http://10.0.0.1:32000/up");
    EXPECT_EQ(both[0].checks.at(0).interval, std::chrono::seconds(3));
    EXPECT_EQ(both[0].meta.at("region"), "west");
    EXPECT_THAT(both[1].tags, ElementsAre("udp"));
    EXPECT_TRUE(both[1].checks.empty());
}

TEST_F(ContainerDeclaration, a_service_of_compose_counts_on_request_if_it_has_a_port) {
    const Labels labels{{"com.docker.compose.service", "shop"}};
    publish_443();
    EXPECT_THAT(lines(labels), ElementsAre());
    rules.config.registers_compose = true;
    EXPECT_THAT(lines(labels), ElementsAre("web1 shop :32000"));
    EXPECT_THAT(lines({*labels.begin(), {"roster.ignore", "true"}}), ElementsAre());
    container.ports.clear();
    EXPECT_THAT(lines(labels), ElementsAre());
    EXPECT_EQ(fault, "");
}

}  // namespace
