#include "agent/cli/resolver/container_dns.hpp"

#include "agent/cli/resolver/resolver_plan.hpp"
#include "tests/support/temporary_directory.hpp"

#include <gtest/gtest.h>

#include <fstream>

namespace {

namespace fs = std::filesystem;
using agent::cli::ContainerEngine;
using agent::cli::find_container_server;
using Servers = std::vector<std::string>;

const std::vector<agent::cli::HostAddress> host_of_containers{{"eth0", "10.0.0.5"},
                                                              {"docker0", "172.18.0.1"}};

agent::config::Config listening(std::vector<std::string> listen) {
    agent::config::Config config;
    config.dns.listen = std::move(listen);
    config.dns.forward.enabled = true;
    return config;
}

void save_config(const fs::path& path, const std::string& text) {
    fs::create_directories(path.parent_path());
    std::ofstream(path) << text;
}

TEST(ContainerDns, containers_ask_where_the_agent_listens_on_port_53) {
    const auto server = [](ContainerEngine engine, std::vector<std::string> listen) {
        const auto found =
            find_container_server(engine, listening(std::move(listen)), host_of_containers);
        return found.address;
    };

    EXPECT_EQ(server(ContainerEngine::docker, {"127.0.0.2:53", "10.0.0.5:53", "172.18.0.1:53"}),
              "172.18.0.1");
    EXPECT_EQ(server(ContainerEngine::docker, {"10.0.0.5:53", "127.0.0.1:8600"}), "10.0.0.5");
    EXPECT_EQ(server(ContainerEngine::docker, {"0.0.0.0:53"}), "172.18.0.1");
    EXPECT_EQ(server(ContainerEngine::podman, {"0.0.0.0:53"}), "10.0.0.5")
        << "Docker's bridge may be gone";
    EXPECT_EQ(server(ContainerEngine::podman, {"10.0.0.5:53", "169.254.53.53:53"}),
              "169.254.53.53");
}

TEST(ContainerDns, an_agent_that_they_cannot_use_gets_these_settings) {
    auto config = listening({"127.0.0.1:8600"});
    config.dns.forward.enabled = false;
    config.dns.allow = {"10.0.0.0/8"};

    const auto podman = find_container_server(ContainerEngine::podman, config, host_of_containers);

    EXPECT_EQ(podman.settings,
              (agent::cli::AgentSettings{
                  {"dns.listen", {"127.0.0.1:8600", "169.254.53.53:53"}},
                  {"dns.allow", {"10.0.0.0/8", "169.254.53.53/32"}},
                  {"dns.forward.enabled", {}},
                  {"dns.forward.allow",
                   {"127.0.0.0/8", "10.88.0.0/16", "10.89.0.0/16", "169.254.53.53/32"}}}));
}

TEST(ContainerDns, the_agent_forwards_for_later_networks_but_never_for_other_hosts) {
    const auto forwards_for = [](std::vector<std::string> listen, const std::string& client) {
        auto config = listening(std::move(listen));
        config.dns.forward.enabled = false;
        const auto server = find_container_server(ContainerEngine::docker,
                                                  config,
                                                  {{"br-lan", "192.168.1.5", 24},
                                                   {"docker0", "172.17.0.1"},
                                                   {"br-0123456789ab", "10.7.0.1", 24}});
        return agent::cli::is_in(server.settings.at("dns.forward.allow"), client);
    };

    for (const auto* listen : {"127.0.0.1:8600", "0.0.0.0:53"}) {
        EXPECT_TRUE(forwards_for({listen}, "172.17.0.2"));
        EXPECT_TRUE(forwards_for({listen}, "10.7.0.2"));
        EXPECT_FALSE(forwards_for({listen}, "10.7.1.2"));
        EXPECT_FALSE(forwards_for({listen}, "192.168.1.6"));
    }
    EXPECT_TRUE(forwards_for({"127.0.0.1:8600"}, "172.19.0.2"));
    EXPECT_FALSE(forwards_for({"0.0.0.0:53"}, "172.19.0.2"));
}

TEST(ContainerDns, a_default_network_that_docker_has_left_may_belong_to_other_hosts) {
    auto config = listening({"0.0.0.0:53"});
    config.dns.forward.enabled = false;

    const auto server = find_container_server(
        ContainerEngine::docker, config, {{"eth0", "10.0.0.5", 24}, {"docker0", "10.200.0.1", 24}});

    EXPECT_EQ(server.settings.at("dns.forward.allow"),
              (std::vector<std::string>{"127.0.0.0/8", "10.200.0.0/24", "10.0.0.5/32"}));
}

TEST(ContainerDns, only_a_container_behind_a_bridge_of_the_engine_has_a_bridge) {
    const auto bridge = [](const std::string& address) {
        return agent::cli::find_bridge(ContainerEngine::docker,
                                       {{"br-lan", "192.168.1.5", 24},
                                        {"docker0", "172.17.0.1"},
                                        {"br-0123456789ab", "10.7.0.1", 24}},
                                       address);
    };

    EXPECT_EQ(bridge("172.17.0.2"), "docker0");
    EXPECT_EQ(bridge("10.7.0.2"), "br-0123456789ab");
    EXPECT_EQ(bridge("172.17.0.1"), "") << "the host's network";
    EXPECT_EQ(bridge("192.168.1.6"), "") << "macvlan";
    EXPECT_EQ(bridge(""), "") << "no route";
}

TEST(ContainerDns, daemon_json_is_as_before_once_it_is_put_back) {
    for (const std::string before : {"",
                                     "{\r\n\t\"live-restore\": true\r\n}",
                                     "{\"dns\": [ \"10.0.0.2\" ], \"debug\": false}\n"}) {
        const auto ours = agent::cli::docker_text(before, "172.17.0.1").value.value();

        EXPECT_NE(ours.find("\"dns\": [\"172.17.0.1\"]"), std::string::npos) << ours;
        EXPECT_EQ(agent::cli::restore_docker_text(ours, before).value, before);
    }
}

TEST(ContainerDns, later_changes_of_daemon_json_stay) {
    const std::string now = R"({"dns": ["172.17.0.1"], "debug": true})";

    EXPECT_EQ(agent::cli::restore_docker_text(now, R"({"debug": false})").value,
              R"({ "debug": true})");
    EXPECT_EQ(agent::cli::restore_docker_text(now, R"({"dns":["10.0.0.2"]})").value,
              R"({"dns": ["10.0.0.2"], "debug": true})");
    EXPECT_EQ(agent::cli::restore_docker_text("{}", R"({"dns":["10.0.0.2"]})").value, "{}");
    EXPECT_NE(agent::cli::restore_docker_text("{", "{}").error, "");
}

TEST(ContainerDns, servers_of_docker_are_those_of_daemon_json) {
    const coord::TemporaryDirectory root;
    EXPECT_FALSE(agent::cli::look_at(ContainerEngine::docker, root.path()).is_there);

    save_config(root / "etc/docker/daemon.json", R"({"dns": ["10.0.0.2", "10.0.0.3"]})");
    EXPECT_EQ(agent::cli::look_at(ContainerEngine::docker, root.path()).servers,
              (Servers{"10.0.0.2", "10.0.0.3"}));

    save_config(root / "etc/docker/daemon.json", "{\n\"dns\": [],\n}");
    EXPECT_NE(agent::cli::look_at(ContainerEngine::docker, root.path()).fault.find("line 3"),
              std::string::npos);
}

TEST(ContainerDns, an_engine_without_configuration_is_found_by_its_program) {
    const coord::TemporaryDirectory root;
    save_config(root / "usr/sbin/dockerd", "");
    save_config(root / "usr/local/bin/podman", "");

    EXPECT_TRUE(agent::cli::look_at(ContainerEngine::docker, root.path()).is_there);
    EXPECT_TRUE(agent::cli::look_at(ContainerEngine::podman, root.path()).is_there);
}

TEST(ContainerDns, servers_of_podman_are_those_of_its_last_file) {
    const coord::TemporaryDirectory root;
    EXPECT_FALSE(agent::cli::look_at(ContainerEngine::podman, root.path()).is_there);

    save_config(root / "etc/containers/containers.conf",
                "[containers]\r\ndns_servers = ['10.0.0.2']\r\n");
    save_config(root / "etc/containers/containers.conf.d/10-x.conf", "[engine]\n");
    EXPECT_EQ(agent::cli::look_at(ContainerEngine::podman, root.path()).servers,
              Servers{"10.0.0.2"});

    save_config(root / agent::cli::podman_file.relative_path(),
                agent::cli::podman_text("169.254.53.53"));
    EXPECT_EQ(agent::cli::look_at(ContainerEngine::podman, root.path()).servers,
              Servers{"169.254.53.53"});
}

TEST(ContainerDns, podman_keeps_the_names_of_containers_since_4_4) {
    EXPECT_FALSE(agent::cli::keeps_container_names("podman version 4.3.1\n"));
    EXPECT_TRUE(agent::cli::keeps_container_names("podman version 4.4.0\n"));
    EXPECT_TRUE(agent::cli::keeps_container_names("podman version 5.4.2\n"));
    EXPECT_TRUE(agent::cli::keeps_container_names(""));
}

TEST(ContainerDns, a_private_address_is_told_from_the_worlds) {
    EXPECT_TRUE(agent::cli::is_in(agent::config::private_networks, "172.17.0.1"));
    EXPECT_TRUE(agent::cli::is_in({"10.0.0.5/32"}, "10.0.0.5"));
    EXPECT_FALSE(agent::cli::is_in(agent::config::private_networks, "8.8.8.8"));
    EXPECT_FALSE(agent::cli::is_in(agent::config::private_networks, "fd00::1"));
}

TEST(ContainerDns, addresses_of_this_host_are_not_loopback) {
    for (const auto& [link, address, bits] : agent::cli::host_addresses()) {
        EXPECT_NE(link, "");
        EXPECT_LE(bits, 32);
        EXPECT_FALSE(address.starts_with("127."));
    }
}

}  // namespace
