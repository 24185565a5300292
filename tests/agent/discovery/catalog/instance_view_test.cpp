#include "agent/discovery/catalog/instance_view.hpp"

#include "tests/support/publications.hpp"

#include <gtest/gtest.h>

namespace {

TEST(InstanceView, has_its_nodes_address_and_zone_unless_it_has_its_own) {
    agent::NodeRecord in_zone_a;
    in_zone_a.zone = "a";
    const auto node = support::make_node("host1", "10.0.0.1", in_zone_a);
    const auto service = support::make_service(
        "web", {{.node = node}, {.node = node, .address = "10.0.0.9", .zone = "b"}});

    EXPECT_EQ(service->instances[0].address(), "10.0.0.1");
    EXPECT_EQ(service->instances[0].zone(), "a");
    EXPECT_EQ(service->instances[1].address(), "10.0.0.9");
    EXPECT_EQ(service->instances[1].zone(), "b");
}

}  // namespace
