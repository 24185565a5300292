#include "agent/discovery/catalog/remote_tree.hpp"

#include "tests/support/remote_instances.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace agent::catalog {
namespace {

using support::remote_znode;
using testing::ElementsAre;
using testing::Pair;

TEST(RemoteTree, keeps_the_instances_of_each_site_apart_and_shares_their_nodes) {
    RemoteTree tree;
    tree.put(remote_znode({"east", "1"}));
    tree.put(remote_znode({"east", "2", "web", Health::critical}));
    tree.put(remote_znode({"west", "1"}));
    EXPECT_EQ(tree.size(), 0U) << "before the step ends";

    EXPECT_THAT(tree.take_changed(), ElementsAre("web"));

    const auto& east = tree.services().at("web").front();
    EXPECT_THAT(tree.sizes(), ElementsAre(Pair("east", 2), Pair("west", 1)));
    EXPECT_EQ(east.healthy, 1U);
    EXPECT_EQ(east.instances[0].node, east.instances[1].node);
    EXPECT_EQ(east.instances[0].address(), "192.0.2.1");
    EXPECT_EQ(east.instances[0].record.datacenter(), "east");
}

TEST(RemoteTree, forgets_an_instance_that_is_removed_or_becomes_malformed) {
    RemoteTree tree;
    auto second = remote_znode({"east", "2"});
    tree.put(remote_znode({"east", "1"}));
    tree.put(second);
    tree.take_changed();

    tree.removed(remote_znode({"east", "1"}).path, coord::Zxid{2});
    second.data.resize(second.data.find('\n'));
    tree.put(second);
    tree.take_changed();

    EXPECT_TRUE(tree.services().empty());
    EXPECT_TRUE(tree.sizes().empty());
}

TEST(RemoteTree, removes_what_was_restored_but_is_not_in_the_tree) {
    RemoteTree earlier;
    for (const auto* id : {"1", "2"}) earlier.put(remote_znode({"east", id}));
    earlier.take_changed();
    RemoteTree tree;
    tree.restore("web", earlier.services().at("web"));
    EXPECT_EQ(tree.size(), 2U);

    tree.put(remote_znode({"east", "2"}));
    tree.take_changed();

    ASSERT_EQ(tree.size(), 1U);
    EXPECT_EQ(tree.services().at("web").front().instances[0].record.id(), "2");
}

}  // namespace
}  // namespace agent::catalog
