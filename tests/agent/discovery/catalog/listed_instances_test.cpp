#include "agent/discovery/catalog/listed_instances.hpp"

#include <gtest/gtest.h>

namespace agent::catalog {
namespace {

class ListedInstancesTest : public testing::Test {
protected:
    bool put(const std::string& data) {
        coord::CachedZnode znode{"/services/web", data, {}};
        znode.stat.czxid = coord::Zxid{3};
        znode.stat.mzxid = coord::Zxid{++zxid};
        return listed.put("web", znode);
    }
    [[nodiscard]] std::vector<std::string> ids(const std::vector<InstanceView>& beside = {}) const {
        std::vector<std::string> ids;
        for (const auto& instance : listed.find("web", beside))
            ids.emplace_back(instance.record.id());
        return ids;
    }

    coord::MetricSet metrics;
    ListedInstances listed{metrics};
    std::int64_t zxid = 3;
};

using Ids = std::vector<std::string>;

TEST_F(ListedInstancesTest, are_named_after_their_service_and_place) {
    ASSERT_TRUE(put("[fd00::1]:80, 10.0.0.2:80"));

    const auto found = listed.find("web", {});
    ASSERT_EQ(ids(), (Ids{"web:10.0.0.2:80", "web:[fd00::1]:80"}));
    EXPECT_EQ(found[0].record.node(), "10.0.0.2");
    EXPECT_EQ(found[0].address(), "10.0.0.2");
    EXPECT_EQ(found[0].record.health(), Health::passing);
    EXPECT_TRUE(found[0].record.external());
    EXPECT_TRUE(ListedInstances::is_listed(found[0]));
    EXPECT_EQ(found[0].create_index, CatalogIndex{3});
    EXPECT_EQ(found[0].modify_index, CatalogIndex{4});
}

TEST_F(ListedInstancesTest, give_way_to_registered_ones_at_the_same_place) {
    put("10.0.0.1:80, 10.0.0.2:80, 10.0.0.2:81, 10.0.0.2");
    InstanceRecord record;
    record.service.id = "1";
    record.service.name = "web";
    record.service.address = "10.0.0.2";
    record.service.port = 80;
    record.node = "host1";

    EXPECT_EQ(ids({InstanceView(PackedRecord(record))}),
              (Ids{"web:10.0.0.1:80", "web:10.0.0.2:81"}));
}

TEST_F(ListedInstancesTest, go_with_their_list) {
    EXPECT_FALSE(put("")) << "there were none";
    put("10.0.0.1:80");
    EXPECT_TRUE(put("retired"));
    EXPECT_EQ(ids(), Ids{});
    EXPECT_FALSE(put("retired"));

    put("10.0.0.1:80");
    listed.forget("web");
    EXPECT_EQ(ids(), Ids{});
}

TEST_F(ListedInstancesTest, come_from_a_saved_catalog_until_the_znode_is_read) {
    put("10.0.0.1:80");
    ServiceView saved{"web", {}, listed.find("web", {})};
    listed.forget("web");

    listed.restore(saved);
    EXPECT_EQ(ids(), Ids{"web:10.0.0.1:80"});
    EXPECT_TRUE(put(""));
    EXPECT_EQ(ids(), Ids{});
}

TEST_F(ListedInstancesTest, counts_what_is_left_out) {
    put("10.0.0.1:80, 10.0.0.2:8O");

    ASSERT_EQ(metrics.read().size(), 1U);
    EXPECT_EQ(metrics.read()[0].value, 1);
    EXPECT_EQ(ids(), Ids{"web:10.0.0.1:80"});
}

}  // namespace
}  // namespace agent::catalog
