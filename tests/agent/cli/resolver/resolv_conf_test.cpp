#include "agent/cli/resolver/resolv_conf.hpp"

#include <gtest/gtest.h>

namespace {

using agent::cli::parse_resolv_conf;
using Words = std::vector<std::string>;

TEST(ResolvConf, is_read_with_tabs_comments_and_without_a_last_newline) {
    const auto conf = parse_resolv_conf("# nameserver 9.9.9.9\nnameserver\t10.0.0.1 # ours\n"
                                        "nameserver fe80::1%eth0\n;search d\n"
                                        "domain a.example\nsearch  b.example\tc.example\n"
                                        "sortlist 10.0.0.0/255.0.0.0\n"
                                        "options ndots:2\noptions rotate timeout:3");

    EXPECT_EQ(conf.nameservers, (Words{"10.0.0.1", "fe80::1%eth0"}));
    EXPECT_EQ(conf.search, "search b.example c.example") << "the last one counts";
    EXPECT_EQ(conf.options, (Words{"ndots:2", "rotate", "timeout:3"}));
    EXPECT_EQ(agent::cli::option_of(conf, "ndots", 1), 2);
    EXPECT_EQ(agent::cli::option_of(conf, "attempts", 2), 2);
    EXPECT_TRUE(conf.ignored.empty());
}

// Tried with glibc 2.36: res_ninit() does not have these servers.
TEST(ResolvConf, lines_that_glibc_skips_are_told) {
    const auto conf = parse_resolv_conf("\xEF\xBB\xBFnameserver 10.0.0.1\n nameserver 10.0.0.2\n"
                                        "nameserver 10.0.0.3\r\nnameserver 10.0.0.4:53\n"
                                        "nameserver 10.0.0.5#ours\nnameserver 10.6\n");

    EXPECT_EQ(conf.nameservers, (Words{"10.0.0.1", "10.0.0.2", "10.0.0.3", "10.6"}));
    std::vector<std::size_t> lines;
    for (const auto& ignored : conf.ignored) lines.push_back(ignored.line);
    EXPECT_EQ(lines, (std::vector<std::size_t>{1, 2, 3, 4, 5}));
}

TEST(ResolvConf, with_another_server_keeps_all_else) {
    const auto conf = parse_resolv_conf("nameserver 10.0.0.1\r\nsearch a.example\r\n"
                                        "sortlist 10.0.0.0\r\noptions ndots:2 timeout:3\r\n");

    const auto text = agent::cli::format_with_server(conf, "127.0.0.2");

    EXPECT_EQ(text,
              "nameserver 127.0.0.2\nsearch a.example\nsortlist 10.0.0.0\n"
              "options ndots:2 timeout:3 edns0 attempts:2\n");
    EXPECT_EQ(agent::cli::format_with_server(parse_resolv_conf(text), "127.0.0.2"), text);
}

TEST(ResolvConf, programs_do_not_take_turns_with_the_servers_for_containers) {
    const auto before = agent::cli::parse_resolv_conf("options rotate ndots:2\n");

    const auto after = agent::cli::format_with_server(before, "127.0.0.2", {"10.0.0.1"});

    EXPECT_EQ(agent::cli::parse_resolv_conf(after).options, (Words{"ndots:2", "edns0"}));
}

}  // namespace
