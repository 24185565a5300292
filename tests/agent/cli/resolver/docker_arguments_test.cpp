#include "agent/cli/resolver/docker_arguments.hpp"

#include "tests/support/temporary_directory.hpp"

#include <gtest/gtest.h>

#include <fstream>
#include <string>
#include <vector>

namespace {

using DockerWords = std::vector<std::string>;

std::string shown_docker_start(const std::string& words) {
    return "ExecStart={ path=/usr/sbin/dockerd ; argv[]=dockerd " + words +
           " ; ignore_errors=no ; pid=0 }\n";
}

TEST(DockerArguments, are_those_of_the_unit) {
    EXPECT_EQ(agent::cli::parse_unit_arguments(shown_docker_start("--dns 10.0.0.2 $UNSET")),
              (DockerWords{"dockerd", "--dns", "10.0.0.2"}));
    EXPECT_TRUE(agent::cli::parse_unit_arguments("Environment=\n").empty()) << "there is no unit";
}

TEST(DockerArguments, variables_come_from_the_unit_and_then_from_its_files) {
    const coord::TemporaryDirectory root;
    std::ofstream(root / "docker") << "DOCKER_OPTS=\"--debug \\\n --dns=10.0.0.3\"\n"
                                      "#DOCKER_OPTS=\"--dns 10.0.0.4\"\n";
    const auto unit = shown_docker_start("${A} $DOCKER_OPTS") +
                      "Environment=A=-D \"DOCKER_OPTS=--dns 10.0.0.2\"\n";
    const auto file = "EnvironmentFiles=" + (root / "docker").string() + " (ignore_errors=yes)\n";

    EXPECT_EQ(agent::cli::parse_unit_arguments(unit),
              (DockerWords{"dockerd", "-D", "--dns", "10.0.0.2"}));
    EXPECT_EQ(agent::cli::parse_unit_arguments(file + unit),
              (DockerWords{"dockerd", "-D", "--debug", "--dns=10.0.0.3"}));
}

TEST(DockerArguments, a_server_or_another_file_conflicts_with_daemon_json) {
    const auto conflicts = [](const DockerWords& words) {
        return agent::cli::check_docker_arguments(words, "172.17.0.1").failed();
    };

    EXPECT_TRUE(conflicts({"dockerd", "--dns", "10.0.0.2"}));
    EXPECT_TRUE(conflicts({"dockerd", "--dns=10.0.0.2"}));
    EXPECT_TRUE(conflicts({"dockerd", "--config-file", "/etc/other.json"}));
    EXPECT_FALSE(conflicts({"dockerd", "--dns-search=corp.example"}));
    EXPECT_FALSE(conflicts({"dockerd", "--config-file", "/etc/docker/daemon.json"}));
    EXPECT_FALSE(conflicts({"dockerd", "--config-file=/etc/docker/daemon.json"}));
}

}  // namespace
