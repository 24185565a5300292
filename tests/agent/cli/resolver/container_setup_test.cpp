#include "agent/cli/resolver/container_setup.hpp"

#include "tests/support/fake_agent.hpp"
#include "tests/support/temporary_directory.hpp"

#include <gtest/gtest.h>

#include <fstream>

namespace {

namespace fs = std::filesystem;

void save_in_image(const fs::path& path, const std::string& text) {
    fs::create_directories(path.parent_path());
    std::ofstream(path) << text;
}

// The image of a host.
class ContainerSetup : public ::testing::Test {
protected:
    ContainerSetup() { configure("listen = [\"10.0.0.5:53\"]\nforward.enabled = true\n"); }

    void configure(const std::string& dns) {
        save_in_image(root_ / "etc/roster.toml", "domain = \"x.test\"\n[dns]\n" + dns);
    }
    tests::Ran run(std::vector<std::string> words) {
        words.insert(words.begin(), "resolver");
        words.insert(words.end(), {"--root", root_.path().string()});
        if (words[1] == "setup")
            words.insert(words.end(), {"--config", (root_ / "etc/roster.toml").string()});
        return tests::run_command(words);
    }

    coord::TemporaryDirectory root_;
    fs::path docker_ = root_ / "etc/docker/daemon.json";
    fs::path podman_ = root_ / "etc/containers/containers.conf.d/90-roster.conf";
};

TEST_F(ContainerSetup, docker_gets_one_key_and_its_file_back) {
    const std::string before = "{\r\n\t\"live-restore\": true,\r\n\t\"bip\": \"10.1.0.1/24\"\r\n}";
    save_in_image(docker_, before);

    const auto ran = run({"setup", "--for", "docker"});
    const auto again = run({"setup", "--for", "docker"});

    EXPECT_EQ(ran.code, agent::cli::exit_ok) << ran.err;
    EXPECT_NE(ran.out.find("systemctl restart docker"), std::string::npos) << ran.out;
    EXPECT_NE(ran.out.find("with live-restore"), std::string::npos) << ran.out;
    EXPECT_EQ(agent::cli::read_file(docker_),
              "{\r\n\t\"dns\": [\"10.0.0.5\"],\r\n\t\"live-restore\": true,\r\n\t\"bip\": "
              "\"10.1.0.1/24\"\r\n}");
    EXPECT_NE(again.out.find("unchanged"), std::string::npos) << again.out;
    EXPECT_EQ(run({"remove"}).code, agent::cli::exit_ok);
    EXPECT_EQ(agent::cli::read_file(docker_), before);
    EXPECT_EQ(run({"remove"}).out, "nothing to remove\n");
}

TEST_F(ContainerSetup, a_new_daemon_json_goes_again) {
    run({"setup", "--for", "docker"});
    EXPECT_EQ(agent::cli::read_file(docker_), "{\n  \"dns\": [\"10.0.0.5\"]\n}\n");

    run({"remove"});

    EXPECT_TRUE(fs::is_empty(docker_.parent_path()));
}

TEST_F(ContainerSetup, a_broken_daemon_json_is_left_alone) {
    save_in_image(docker_, "{\n\"debug\": true,\n}\n");

    const auto ran = run({"setup", "--for", "docker"});

    EXPECT_EQ(ran.code, agent::cli::exit_failed);
    EXPECT_NE(ran.err.find("daemon.json: line 3 is not valid JSON"), std::string::npos) << ran.err;
    EXPECT_EQ(agent::cli::read_file(docker_), "{\n\"debug\": true,\n}\n");
}

TEST_F(ContainerSetup, podman_gets_a_file_of_its_own) {
    EXPECT_EQ(run({"setup", "--for", "podman"}).code, agent::cli::exit_ok);
    EXPECT_TRUE(
        agent::cli::read_file(podman_).ends_with("[containers]\ndns_servers = [\"10.0.0.5\"]\n"));

    run({"remove"});

    EXPECT_FALSE(fs::exists(podman_));
}

TEST_F(ContainerSetup, the_link_is_created_where_the_agent_listens_on_it) {
    configure("listen = [\"169.254.53.53:53\"]\nforward.enabled = true\n");
    const auto unit = root_ / "etc/systemd/system/roster-link.service";

    const auto printed = run({"setup", "--for", "podman", "--print"});
    EXPECT_FALSE(fs::exists(unit));
    run({"setup", "--for", "podman"});

    EXPECT_NE(agent::cli::read_file(unit).find("ip address replace 169.254.53.53/32 dev roster0"),
              std::string::npos);
    EXPECT_NE(printed.out.find(agent::cli::read_file(unit)), std::string::npos) << printed.out;
    run({"remove"});
    EXPECT_FALSE(fs::exists(unit));
}

TEST_F(ContainerSetup, an_agent_on_loopback_gets_the_settings_that_it_needs) {
    configure("listen = [\"127.0.0.1:8600\"]\n");

    const auto ran = run({"setup", "--for", "docker"});

    EXPECT_EQ(ran.code, agent::cli::exit_ok) << ran.err;
    EXPECT_NE(
        agent::cli::read_file(root_ / "etc/roster.d/resolver_dns.toml").find("169.254.53.53:53"),
        std::string::npos);
    run({"remove", "--config", (root_ / "etc/roster.toml").string()});
    EXPECT_TRUE(fs::is_empty(root_ / "etc/roster.d"));
}

TEST_F(ContainerSetup, a_private_server_of_the_containers_is_replaced_only_if_the_agent_asks_it) {
    const std::string before = R"({"dns": ["10.0.0.2"]})";
    save_in_image(docker_, before);

    EXPECT_EQ(run({"setup", "--for", "docker"}).code, agent::cli::exit_failed);
    EXPECT_EQ(agent::cli::read_file(docker_), before);

    configure("forward.servers = [\"10.0.0.2\"]\n");
    EXPECT_EQ(run({"setup", "--for", "docker"}).code, agent::cli::exit_ok);
}

}  // namespace
