#include "modules/xds/target.hpp"

#include <gtest/gtest.h>

#include <map>

namespace agent::xds {
namespace {

TEST(XdsTarget, is_a_name_of_dns_with_any_part_of_its_ending) {
    const std::map<std::string, Target> targets{
        {"Web", {"web"}},
        {"service", {"service"}},
        {"web:8080", {"web", "", "", 8080}},
        {"primary.db", {"db", "primary"}},
        {"v1.2.blue.web.service", {"web", "v1.2.blue"}},
        {"web.virtual.roster.internal", {"web"}},
        {"web.one.ROSTER.internal.:1", {"web", "", "", 1}},
        {"service.service.west", {"service", "", "west"}},
        {"a.web.service.west.dc.roster.internal", {"web", "a", "west"}},
        {"web:65536", {"web:65536"}},
        {"web:", {"web:"}},
        {".", {""}},
        {"", {""}}};
    for (const auto& [name, target] : targets)
        EXPECT_EQ(parse_target(name, "roster.internal"), target) << name;
    EXPECT_EQ(parse_target("consul.service.consul", "consul."), Target{"consul"});
}

}  // namespace
}  // namespace agent::xds
