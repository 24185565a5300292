#include "agent/base/config/settings/access_control.hpp"
#include "tests/agent/configuration_text.hpp"

#include <gtest/gtest.h>

namespace {

using agent::config::AccessControl;
using agent::config::Right;
using tests::good;
using tests::Lines;
using tests::wrong;

AccessControl completed(std::string_view text) {
    auto config = good(text);
    agent::config::complete(config);
    return config.access_control.value();
}

TEST(AccessControl, grants_rights_to_a_user_a_unit_or_other_hosts) {
    const auto config = good(R"(
access_control = "warn"
[[grant]]
user = "deploy"
may = ["register web-*", "kv app/", "operate"]
[[grant]]
unit = "ci.service"
may = ["register"]
[[grant]]
address = "10.0.0.0/8"
may = ["read"]
)");

    EXPECT_EQ(config.access_control, AccessControl::warn);
    ASSERT_EQ(config.grants.size(), 3U);
    EXPECT_EQ(config.grants[0].user, "deploy");
    EXPECT_EQ(config.grants[0].may,
              (std::vector<Right>{{Right::Kind::register_services, "web-*"},
                                  {Right::Kind::write_keys, "app/"},
                                  {Right::Kind::operate}}));
    EXPECT_EQ(config.grants[1].unit, "ci.service");
    EXPECT_EQ(config.grants[2].address, "10.0.0.0/8");
}

TEST(AccessControl, rights_are_held_by_default_whoever_reaches_the_agent) {
    EXPECT_EQ(completed(""), AccessControl::on);
    EXPECT_EQ(completed("http.listen = [\"0.0.0.0:8500\"]"), AccessControl::on);
    EXPECT_EQ(completed("coord.connect = \"zk1:2181\""), AccessControl::on);
}

TEST(AccessControl, plain_clients_of_the_core_must_be_meant) {
    const std::string open = "coord.listen = [\"10.0.0.1:2181\"]\n";
    EXPECT_EQ(completed(open), AccessControl::warn) << "it is from before the upgrade";
    EXPECT_EQ(completed(open + "coord.client_plain = true"), AccessControl::on);
    EXPECT_EQ(completed("access_control = \"on\"\ncoord.client_plain = true\n" + open),
              AccessControl::on);

    EXPECT_EQ(wrong("access_control = \"on\"\n" + open), Lines{"1: on"});
}

TEST(AccessControl, has_a_former_name) {
    EXPECT_EQ(completed("authority = \"warn\""), AccessControl::warn);
    EXPECT_EQ(wrong("access_control = \"on\"\nauthority = \"warn\"").size(), 1U);
}

TEST(AccessControl, mistakes_say_what_would_be_right) {
    EXPECT_EQ(wrong("access_control = true"), Lines{"1: access_control off warn on"});
    EXPECT_EQ(wrong("[[grant]]\nuser = \"a\"\nunit = \"a.service\"\nmay = [\"operat\"]"),
              (Lines{"1: user unit address host",
                     "4: may read register register NAME kv kv PREFIX run run COMMAND push push "
                     "SET operate operat"}));
    EXPECT_EQ(wrong("[[grant]]\naddress = \"10.0.0.1\""),
              (Lines{"1: may operate", "2: address 10.0.0.0/8 10.0.0.1"}));
}

}  // namespace
