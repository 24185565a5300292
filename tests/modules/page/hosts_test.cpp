#include "modules/page/hosts.hpp"

#include "tests/modules/page/lists.hpp"

#include <gtest/gtest.h>

namespace http::page {
namespace {

TEST(PageHosts, lists_lost_hosts_first_then_those_with_failing_instances) {
    Face face;
    face.publish(shop_publication());
    agent::bulletins::Bulletins bulletins;
    bulletins.hosts.absent = {{.node = "host3", .address = "10.0.0.3"}, {.node = "host1"}};
    face.publish(bulletins);

    const auto list = read_list(face, "hosts");

    EXPECT_EQ(column_of(list, "Name"), (Names{"host3", "host2", "host1"}));
    EXPECT_EQ(column_of(list, "State"), (Names{"lost", "up", "up"}));
    EXPECT_EQ(list.at_pointer("/Rows/1/Counts/failing"), 2);
    EXPECT_EQ(column_of(read_list(face, "hosts?trouble"), "Name"), (Names{"host3", "host2"}));
    EXPECT_EQ(column_of(read_list(face, "hosts?q=10.0.0.3:22"), "Name"), Names{"host3"});
}

}  // namespace
}  // namespace http::page
