#include "agent/base/config/cluster.hpp"

#include "agent/base/net/interfaces.hpp"
#include "tests/agent/configuration_text.hpp"

#include <gtest/gtest.h>

#include <string>
#include <vector>

namespace {

using agent::config::find_own_server;

TEST(ClusterSection, every_spelling_of_the_servers_gives_the_same_list) {
    const auto cluster =
        tests::good("[cluster]\nservers = ['S2.Example.', '10.0.0.1', 's1']").cluster;

    EXPECT_EQ(cluster.servers, (std::vector<std::string>{"10.0.0.1", "s1", "s2.example"}));
    EXPECT_FALSE(cluster.joins_at_start());
}

TEST(ClusterSection, names_what_cannot_work) {
    for (const auto* text : {"servers = ['s1:2888']",
                             "servers = ['0.0.0.0']",
                             "servers = ['a,b']",
                             "servers = ['s1', 'S1']",
                             "secret_file = '/s'",
                             "voters = 2",
                             "voters = 9",
                             "voters = 3\n[coord]\nconnect = 'zk1'",
                             "replace_after = '1m'",
                             "voters = 3\nreplace_after = '1s'",
                             "tokens = ['web']",
                             "token_file = '/t'\ntokens = ['Web']",
                             "token_file = '/t'\ntokens = ['web.x']",
                             "servers = ['s1']\nsecret_file = '/s'\nsidecar = true",
                             "token_file = '/t'\n[coord]\nconnect = 'zk1'"})
        EXPECT_EQ(tests::wrong(std::string("[cluster]\n") + text).size(), 1U) << text;
}

TEST(ClusterSection, a_host_finds_itself_by_its_address_or_by_a_name_that_only_it_has) {
    const agent::net::OwnAddresses own{{"10.0.0.2", 24}};

    EXPECT_EQ(find_own_server({"10.0.0.1", "10.0.0.2"}, "10", own), "10.0.0.2");
    EXPECT_EQ(find_own_server({"s1.example", "s10.example"}, "S1", own), "s1.example");
    EXPECT_EQ(find_own_server({"s1", "s2"}, "s2.example", own), "s2");
    EXPECT_EQ(find_own_server({"roster.east", "roster.west"}, "roster", own), "");
    EXPECT_EQ(find_own_server({"10.0.0.1"}, "10", own), "");
}

}  // namespace
