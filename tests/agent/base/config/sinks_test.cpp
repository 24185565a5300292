#include "agent/base/config/sinks.hpp"

#include "tests/agent/configuration_text.hpp"

#include <gtest/gtest.h>

namespace {

using std::chrono::milliseconds;
using tests::good;
using tests::Lines;
using tests::wrong;

TEST(ConfigSinks, a_template_follows_services_into_a_file) {
    const auto config = good(R"(
[[sink]]
name = "edge"
kind = "template"
services = ["web", "api-*"]
tags = ["blue"]
zone = "a"
passing = true
template = "/etc/roster/nginx.mustache"
into = "/etc/nginx/conf.d/roster.conf"
validate = ["nginx", "-t", "-c", "{candidate}"]
reload = "systemctl reload nginx"
wait_min = "1s"
)");

    ASSERT_EQ(config.sinks.size(), 1U);
    const auto& sink = config.sinks.front();
    EXPECT_EQ(sink.kind, "template");
    EXPECT_EQ(sink.services, (Lines{"web", "api-*"}));
    EXPECT_EQ(sink.tags, Lines{"blue"});
    EXPECT_EQ(sink.zone, "a");
    EXPECT_TRUE(sink.only_passing);
    EXPECT_EQ(sink.source, "/etc/roster/nginx.mustache");
    EXPECT_EQ(sink.into, "/etc/nginx/conf.d/roster.conf");
    EXPECT_EQ(sink.validate, (Lines{"nginx", "-t", "-c", "{candidate}"}));
    EXPECT_EQ(sink.reload, (Lines{"/bin/sh", "-c", "systemctl reload nginx"}));
    EXPECT_EQ(sink.wait_min, milliseconds(1'000));
    EXPECT_EQ(sink.wait_max, milliseconds(5'000));
}

TEST(ConfigSinks, each_kind_has_its_own_keys) {
    const std::string exec = "[[sink]]\nname = \"a\"\nservices = [\"*\"]\nkind = \"exec\"\n";

    EXPECT_EQ(good(exec + "command = [\"/bin/true\"]").sinks.front().command, Lines{"/bin/true"});
    EXPECT_TRUE(good(exec + "command = \"true\"\nas_root = true").sinks.front().as_root);
    EXPECT_EQ(wrong(exec), Lines{"1: exec command"});
    EXPECT_EQ(wrong(exec + "command = \"true\"\ninto = \"/x\""), Lines{"6: exec into"});
}

TEST(ConfigSinks, haproxy_needs_names_and_a_socket_that_fits) {
    const auto sink = [](const std::string& service, const std::string& socket) {
        return "[[sink]]\nname = \"a\"\nkind = \"haproxy\"\ninto = \"/x\"\nservices = [\"" +
               service + "\"]\nsocket = \"" + socket + "\"\n";
    };

    EXPECT_EQ(good(sink("web", "/s")).sinks.size(), 1U);
    EXPECT_EQ(wrong(sink("web*", "/s")).size(), 1U);
    EXPECT_EQ(wrong(sink("web", "/" + std::string(107, 's'))).size(), 1U);
}

TEST(ConfigSinks, what_is_missing_or_there_twice_is_told) {
    const auto sink = [](const std::string& name, const std::string& into) {
        return "[[sink]]\nname = \"" + name + "\"\nkind = \"template\"\nservices = [\"web\"]\n" +
               "template = \"/t\"\ninto = \"" + into + "\"\n";
    };

    EXPECT_EQ(wrong("[[sink]]").size(), 3U);
    EXPECT_EQ(wrong(sink("a", "/x") + sink("a", "/y")), Lines{"8: a"});
    EXPECT_EQ(wrong(sink("a", "/x") + sink("b", "/x")), Lines{"12:"});
    EXPECT_EQ(wrong(sink("a b", "x")).size(), 2U);
}

}  // namespace
