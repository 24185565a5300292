#include "modules/kubernetes/settings.hpp"

#include "tests/agent/configuration_text.hpp"

#include <gtest/gtest.h>

namespace agent::kubernetes {
namespace {

TEST(KubernetesSettings, make_the_cluster_the_node_of_an_external_source) {
    const auto config = tests::good("[kubernetes]\nservice_account = true\nname = 'east'");

    EXPECT_FALSE(config.modules.get<Settings>().uses_node_ports);
    EXPECT_EQ(config.source_nodes, std::set<std::string>{"east"});
    EXPECT_FALSE(config.need_for_all.empty());
    EXPECT_TRUE(tests::good("[kubernetes]").source_nodes.empty());
}

TEST(KubernetesSettings, name_what_cannot_work) {
    for (const auto* text : {"[kubernetes]\nkubeconfig = '~/.kube/config'",
                             "[kubernetes]\nkubeconfig = '/k'\nservice_account = true",
                             "[kubernetes]\nkubeconfig = '/k'\nnamespace = 'a/b'",
                             "[kubernetes]\nname = 'east'"})
        EXPECT_EQ(tests::wrong(text).size(), 1U) << text;
}

}  // namespace
}  // namespace agent::kubernetes
