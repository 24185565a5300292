#include "http/server/address_index.hpp"

#include "tests/support/publications.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace http {
namespace {

TEST(AddressIndex, follows_the_addresses_of_nodes_and_instances) {
    using testing::ElementsAre;
    using testing::IsEmpty;
    using Change = agent::catalog::Change<agent::catalog::ServiceView>;
    const auto host = support::make_node("host1", "10.0.0.1");
    const auto before =
        support::make_service("web", {{host}, {host, "10.0.0.2"}, {host, "FD00:0::1"}});
    AddressIndex index;
    index.apply(agent::catalog::Change<agent::catalog::NodeView>{nullptr, host});
    index.apply(Change{nullptr, before});

    EXPECT_THAT(index.find_nodes("10.0.0.1"), ElementsAre("host1"));
    EXPECT_THAT(index.find_services("10.0.0.1"), IsEmpty());
    EXPECT_THAT(index.find_services("fd00::1"), ElementsAre("web"));

    index.apply(Change{before, support::make_service("web", {{host, "10.0.0.2"}})});
    EXPECT_THAT(index.find_services("10.0.0.2"), ElementsAre("web"));
    EXPECT_THAT(index.find_services("fd00::1"), IsEmpty());
}

}  // namespace
}  // namespace http
