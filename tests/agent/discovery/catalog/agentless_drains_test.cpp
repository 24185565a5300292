#include "agent/discovery/catalog/agentless_drains.hpp"

#include <gtest/gtest.h>

namespace agent::catalog {
namespace {

class AgentlessDrainsTest : public testing::Test {
protected:
    AgentlessDrainsTest() {
        record.service.id = "1";
        record.service.name = "web";
        record.node = "10.0.0.1";
        record.external = true;
    }
    void put(const std::string& data) {
        coord::CachedZnode znode{"/roster/drained/10.0.0.1", data, {}};
        znode.stat.mtime = 1000;
        drains.put("10.0.0.1", znode);
    }
    InstanceView applied(bool is_changed = false) {
        InstanceView instance{PackedRecord(record)};
        drains.apply(instance, is_changed);
        return instance;
    }

    coord::MetricSet metrics;
    coord::SkippedZnodes skipped{"test", metrics, "skipped", ""};
    AgentlessDrains drains{skipped};
    InstanceRecord record;
};

TEST_F(AgentlessDrainsTest, take_out_a_service_or_all_of_a_host) {
    EXPECT_EQ(applied().record.drain(), std::nullopt);

    put(R"({"services":{"1":{"reason":"x"},"2":{"reason":"y"}}})");
    EXPECT_EQ(applied().record.drain().value().reason, "x");
    EXPECT_EQ(applied().since_ms, 1000);

    put(R"({"host":{"reason":"z"}})");
    EXPECT_EQ(applied().record.drain().value().reason, "z");
}

TEST_F(AgentlessDrainsTest, leave_a_drain_alone_that_the_source_has_ordered) {
    record.service.meta[external_source_key] = "kubernetes";
    record.drain = Drain{.reason = "its pod is terminating", .by = "kubernetes"};

    put(R"({"services":{"2":{"reason":"y"}}})");
    EXPECT_EQ(applied(true).record.drain(), record.drain);
}

TEST_F(AgentlessDrainsTest, end_with_the_list) {
    record.drain = Drain{.reason = "x"};
    EXPECT_NE(applied().record.drain(), std::nullopt);

    drains.forget("10.0.0.1");
    EXPECT_EQ(applied(true).record.drain(), std::nullopt);
}

TEST_F(AgentlessDrainsTest, stay_if_the_list_is_replaced_by_nonsense) {
    put(R"({"host":{"reason":"z"}})");
    applied();

    put("nonsense");
    EXPECT_NE(applied().record.drain(), std::nullopt);
    EXPECT_EQ(metrics.read().at(0).value, 1);
}

}  // namespace
}  // namespace agent::catalog
