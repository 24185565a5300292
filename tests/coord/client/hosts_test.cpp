#include "coord/client/hosts.hpp"

#include "coord/proto/error.hpp"

#include <gtest/gtest.h>

#include <set>

namespace coord {
namespace {

TEST(ConnectString, contains_hosts_ports_and_a_chroot) {
    const auto parsed = parse_connect_string("zk1:2182, zk2 ,10.0.0.3:99/app/a");

    ASSERT_TRUE(parsed);
    const std::vector<EnsembleHost> hosts = {{"zk1", 2182}, {"zk2", 2181}, {"10.0.0.3", 99}};
    EXPECT_EQ(parsed->hosts, hosts);
    EXPECT_EQ(parsed->chroot, "/app/a");
}

TEST(ConnectString, accepts_ipv6_addresses_in_brackets) {
    const auto parsed = parse_connect_string("[::1]:2000,[fe80::2]");

    ASSERT_TRUE(parsed);
    const std::vector<EnsembleHost> hosts = {{"::1", 2000}, {"fe80::2", 2181}};
    EXPECT_EQ(parsed->hosts, hosts);
}

TEST(ConnectString, ignores_a_chroot_that_is_the_root) {
    const auto parsed = parse_connect_string("zk1/");

    ASSERT_TRUE(parsed);
    EXPECT_EQ(parsed->chroot, "");
}

TEST(ConnectString, is_refused_if_a_part_is_invalid) {
    for (const auto* text : {"",
                             "/chroot",
                             "zk1,,zk2",
                             "zk1,",
                             "zk1:",
                             "zk1:0",
                             "zk1:65536",
                             "zk1:port",
                             "zk1:21 81",
                             ":2181",
                             "::1:2181",
                             "[::1",
                             "[]:2181",
                             "[::1]2181",
                             "zk1/a/",
                             "zk1/a//b",
                             "zk1/.."}) {
        const auto parsed = parse_connect_string(text);
        ASSERT_FALSE(parsed) << text;
        EXPECT_EQ(parsed.error(), Errc::bad_arguments);
    }
}

TEST(HostCycle, returns_every_host_before_repeating_one) {
    HostCycle cycle({{"a"}, {"b"}, {"c"}}, 7);

    for (int pass = 0; pass < 3; ++pass) {
        std::set<std::string> seen;
        for (int i = 0; i < 3; ++i) seen.insert(cycle.next().name);
        EXPECT_EQ(seen.size(), 3U);
    }
}

std::string next_names(HostCycle& cycle, int count) {
    std::string names;
    for (int i = 0; i < count; ++i) names += cycle.next().name;
    return names;
}

TEST(HostCycle, starts_with_the_best_ranked_host_and_tries_a_lost_one_last) {
    HostCycle cycle({{"x"}}, 7);
    cycle.rank({{"a"}, {"b"}, {"c"}, {"d"}});
    EXPECT_EQ(next_names(cycle, 6), "abcdab");
    cycle.lost();
    EXPECT_EQ(next_names(cycle, 5), "acdba");
    cycle.lost();
    EXPECT_EQ(next_names(cycle, 4), "bcda");
}

TEST(HostCycle, returns_to_the_last_host_if_a_move_fails) {
    HostCycle cycle({{"x"}}, 7);
    cycle.rank({{"a"}, {"b"}, {"c"}, {"d"}});
    EXPECT_EQ(next_names(cycle, 4), "abcd");
    cycle.move_to({"b"});
    EXPECT_EQ(next_names(cycle, 4), "bdac");
}

TEST(HostCycle, a_round_has_five_attempts_at_most) {
    EXPECT_EQ(HostCycle({{"a"}, {"b"}, {"c"}}, 7).attempts_per_round(), 3U);
    EXPECT_EQ(HostCycle(std::vector<EnsembleHost>(25), 7).attempts_per_round(), 5U);
}

TEST(HostCycle, knows_if_there_is_another_host) {
    HostCycle cycle({{"a"}}, 7);
    cycle.next();
    EXPECT_FALSE(cycle.has_another());

    cycle.replace({{"b"}});
    EXPECT_TRUE(cycle.has_another());
}

TEST(HostCycle, starts_with_another_host_for_another_seed) {
    std::set<std::string> first;
    for (std::uint64_t seed = 0; seed < 20; ++seed) {
        first.insert(HostCycle({{"a"}, {"b"}, {"c"}}, seed).next().name);
    }

    EXPECT_EQ(first.size(), 3U);
}

}  // namespace
}  // namespace coord
