#include "modules/kubernetes/kubeconfig.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <utility>
#include <vector>

namespace {

using agent::kubernetes::parse_kubeconfig;

const std::string two_clusters = R"(current-context: east
contexts:
- {name: west, context: {cluster: west}}
- {name: east, context: {cluster: east, user: roster}}
clusters:
- name: west
  cluster: {server: "https://west"}
- name: east
  cluster:
    server: https://east:6443/
    certificate-authority-data: UEVN
users:
- name: roster
  user:
)";

TEST(Kubeconfig, has_the_current_context_with_paths_beside_the_file) {
    const auto config =
        parse_kubeconfig(two_clusters +
                             "    tokenFile: token\n    client-key: /key\n    exec: null",
                         "/etc/roster/kubeconfig")
            .value.value();

    EXPECT_EQ(config.server, "https://east:6443");
    EXPECT_EQ(config.authority.text, "PEM");
    EXPECT_EQ(config.token.file, "/etc/roster/token");
    EXPECT_EQ(config.key.file, "/key");
    EXPECT_FALSE(config.skips_verify);
}

TEST(Kubeconfig, a_mapping_has_the_keys_that_it_merges_unless_it_has_its_own) {
    const auto config =
        parse_kubeconfig("a: &a {token: first, client-key: /a}\n"
                         "b: &b {token: second, client-certificate: /b}\n"
                         "c: &c {<<: *b}\n" +
                             two_clusters + "    <<: [*a, *c]\n    client-key: /own",
                         "k")
            .value.value();

    EXPECT_EQ(config.token.text, "first");
    EXPECT_EQ(config.certificate.file, "/b");
    EXPECT_EQ(config.key.file, "/own");
}

TEST(Kubeconfig, an_error_has_the_file_and_the_line) {
    const std::vector<std::pair<std::string, std::string>> cases{
        {"", "k: "},
        {"just words", "k: "},
        {"a: 1\n\tb: 2", "k:2: "},
        {"\ncurrent-context: gone", "k:2: "},
        {two_clusters + "    exec: {command: aws}", "k:15: "},
        {two_clusters + "    client-key-data: '***'", "k:15: "},
        {two_clusters + "    <<: {exec: {command: aws}}", "k:15: "},
        {"&a {<<: *a}", "k:1: "},
        {"<<: &a [*a]", "k:1: "},
        {std::string(20'000, '['), "k: "}};
    for (const auto& [text, place] : cases)
        EXPECT_THAT(parse_kubeconfig(text, "k").error, testing::StartsWith(place)) << text;
}

}  // namespace
