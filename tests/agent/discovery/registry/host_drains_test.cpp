#include "agent/discovery/registry/host_drains.hpp"

#include <gtest/gtest.h>

namespace agent::registry {
namespace {

using Ids = std::vector<std::string>;

TEST(HostDrains, are_the_list_with_the_newest_changes) {
    HostDrains drains;
    drains.put_list(R"({"services":{"a":{"reason":"x"},"b":{}}})");
    EXPECT_EQ(drains.read().changed, (Ids{"a", "b"}));

    drains.put_recent("{\"a\":null}\n");
    EXPECT_EQ(drains.read().changed, Ids{"a"});
    drains.put_recent("{\"a\":null}\n{\"c\":{}}\n");
    EXPECT_EQ(drains.read().changed, Ids{"c"}) << "only the new line is read";
    EXPECT_EQ(drains.now(), (Drained{.host = {}, .services = {{"b", {}}, {"c", {}}}}));
    EXPECT_EQ(drains.read().changed, Ids{});
}

TEST(HostDrains, stay_the_same_when_the_list_takes_the_newest_changes) {
    HostDrains drains;
    drains.put_list(R"({"services":{"a":{},"b":{}}})");
    drains.put_recent("{\"a\":null}\n");
    drains.read();

    drains.put_list(R"({"services":{"b":{}}})");
    EXPECT_EQ(drains.read().changed, Ids{});
    drains.put_recent("");

    EXPECT_EQ(drains.read().changed, Ids{});
    EXPECT_EQ(drains.now(), (Drained{.host = {}, .services = {{"b", {}}}}));
}

TEST(HostDrains, follow_when_somebody_removes_the_newest_changes) {
    HostDrains drains;
    drains.put_list(R"({"host":{},"services":{"a":{}}})");
    drains.put_recent("{\"a\":null}\n");
    drains.read();

    drains.put_recent("");
    EXPECT_EQ(drains.read().changed, Ids{"a"});
    drains.put_list("");
    EXPECT_EQ(drains.read().changed, (Ids{"a", ""}));
    EXPECT_TRUE(drains.now().empty());
}

TEST(HostDrains, stay_when_somebody_writes_nonsense) {
    HostDrains drains;
    drains.put_list(R"({"services":{"a":{}}})");
    drains.read();

    drains.put_list("nonsense");
    auto step = drains.read();
    EXPECT_NE(step.error, "");
    EXPECT_EQ(step.changed, Ids{});
    drains.put_recent("nonsense\n{\"b\":{}}\n");
    step = drains.read();
    EXPECT_NE(step.error, "");
    EXPECT_EQ(step.changed, Ids{"b"});
    EXPECT_EQ(drains.now(), (Drained{.host = {}, .services = {{"a", {}}, {"b", {}}}}));
}

TEST(HostDrains, do_not_have_a_revocation_that_has_ended) {
    HostDrains drains;
    drains.put_list(R"({"host":{"reason":"revoked","until":7,"now":true},"services":{"a":{}}})");

    const auto step = drains.read();

    EXPECT_TRUE(step.was_revoked);
    EXPECT_EQ(step.changed, Ids{"a"});
    EXPECT_FALSE(drains.now().host);
}

}  // namespace
}  // namespace agent::registry
