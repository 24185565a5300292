#include "agent/base/config/sources.hpp"

#include "tests/agent/configuration_text.hpp"

#include <gtest/gtest.h>

namespace {

TEST(SourceSections, take_a_socket_as_docker_host_has_it) {
    const auto config = tests::good("[containers]\nsocket = 'unix:///run/docker.sock'\n"
                                    "address = 'container'\n[kubernetes]\nservice_account = true");

    EXPECT_EQ(config.containers.socket, "/run/docker.sock");
    EXPECT_TRUE(config.containers.uses_own_address);
    EXPECT_TRUE(config.kubernetes.is_on());
    EXPECT_FALSE(config.kubernetes.uses_node_ports);
}

TEST(SourceSections, name_what_cannot_work) {
    for (const auto* text : {"[containers]\nsocket = 'tcp://10.0.0.1:2375'",
                             "[containers]\ncompose = true",
                             "[containers]\nsocket = '/s'\naddress = 'pod'",
                             "[kubernetes]\nkubeconfig = '~/.kube/config'",
                             "[kubernetes]\nkubeconfig = '/k'\nservice_account = true",
                             "[kubernetes]\nkubeconfig = '/k'\nnamespace = 'a/b'",
                             "[kubernetes]\nname = 'east'",
                             "[consul]\ntoken_file = '/t'",
                             "[consul]\nurl = '10.0.0.1:8500'",
                             "[consul]\nurl = 'http://consul?token=t'",
                             "[consul]\nurl = 'http://consul'\nca_file = '/ca'",
                             "[consul]\nurl = 'https://consul'\ncert_file = '/c'",
                             "[consul]\nurl = 'http://consul'\ntoken = 't'\ntoken_file = '/t'"})
        EXPECT_EQ(tests::wrong(text).size(), 1U) << text;
}

}  // namespace
