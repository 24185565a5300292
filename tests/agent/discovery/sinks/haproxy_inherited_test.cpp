#include "agent/discovery/sinks/haproxy_inherited.hpp"

#include "tests/support/sink_configs.hpp"

#include <gtest/gtest.h>

namespace {

using Lines = std::vector<std::string>;

std::string keywords(Lines defaults, const Lines& backend, const std::string& server) {
    auto sink = support::make_sink("edge");
    sink.backend = backend;
    sink.server = server;
    return agent::sinks::dynamic_keywords(std::move(defaults), sink);
}

TEST(HaproxyInherited, the_last_defaults_count) {
    EXPECT_EQ(agent::sinks::find_defaults({"defaults\n default-server maxconn 1\n",
                                           "global\ndefaults  # all\n"
                                           "  default-server ssl verify none\n"
                                           "\tdefault-server sni 'str(a b)' # more\n"
                                           "backend x\n default-server weight 5\n"}),
              (Lines{"ssl", "verify", "none", "sni", "str(a b)"}));
    EXPECT_EQ(agent::sinks::find_defaults({"defaults tls\n default-server ssl\n"
                                           "defaults web from tls\n default-server check"}),
              (Lines{"ssl", "check"}));
    EXPECT_EQ(agent::sinks::find_defaults({"defaults a\n default-server ssl\ndefaults\n"}),
              Lines{});
    EXPECT_EQ(agent::sinks::find_defaults({}), Lines{});
}

TEST(HaproxyInherited, later_lines_add_to_earlier_ones) {
    EXPECT_EQ(keywords({"ssl"}, {"retries 5", "default-server inter 5s"}, "check"),
              "ssl inter 5s check");
}

TEST(HaproxyInherited, what_add_server_refuses_is_left_out_if_it_changes_nothing) {
    EXPECT_EQ(keywords({"init-addr", "last,libc,none", "resolvers", "dns", "fall", "3", "enabled"},
                       {},
                       ""),
              "fall 3");
    EXPECT_EQ(keywords({"check", "ssl", "agent-check"}, {}, "no-check no-ssl no-agent-check"), "");
}

TEST(HaproxyInherited, a_word_stays_one_on_the_runtime_socket) {
    const auto all = keywords({"sni", "str(a b;c)"}, {}, "check");

    EXPECT_EQ(all, "sni str(a\\ b\\;c) check");
    EXPECT_TRUE(agent::sinks::has_keyword(all, "check"));
    EXPECT_FALSE(agent::sinks::has_keyword(all, "agent-check"));
}

}  // namespace
