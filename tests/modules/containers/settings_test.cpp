#include "modules/containers/settings.hpp"

#include "tests/agent/configuration_text.hpp"

#include <gtest/gtest.h>

namespace agent::containers {
namespace {

TEST(ContainersSettings, take_a_socket_as_docker_host_has_it) {
    const auto config =
        tests::good("[containers]\nsocket = 'unix:///run/docker.sock'\naddress = 'container'");

    EXPECT_EQ(config.modules.get<Settings>().socket, "/run/docker.sock");
    EXPECT_TRUE(config.modules.get<Settings>().uses_own_address);
    EXPECT_TRUE(config.follows_containers);
}

TEST(ContainersSettings, name_what_cannot_work) {
    for (const auto* text : {"[containers]\nsocket = 'tcp://10.0.0.1:2375'",
                             "[containers]\ncompose = true",
                             "[containers]\nsocket = '/s'\naddress = 'pod'"})
        EXPECT_EQ(tests::wrong(text).size(), 1U) << text;
}

}  // namespace
}  // namespace agent::containers
