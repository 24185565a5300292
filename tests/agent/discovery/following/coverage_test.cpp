#include "agent/discovery/following/coverage.hpp"

#include "tests/support/publications.hpp"

#include <gtest/gtest.h>

namespace agent::following {
namespace {

TEST(Coverage, counts_a_name_as_followed_only_while_dns_has_it) {
    Coverage coverage;
    auto comes = support::publication(1);
    comes.directory = std::make_shared<const catalog::NameList>(catalog::NameList({"db", "Web"}));
    comes.services = {{.after = support::make_service("Web", {})}};
    comes.nodes = {{.after = support::make_node("host1", "10.0.0.1")}};

    coverage.remove_gone(comes);
    EXPECT_EQ(coverage.find_service("web"), Presence::elsewhere);
    coverage.add_new(comes);
    EXPECT_EQ(coverage.find_service("web"), Presence::followed);
    EXPECT_EQ(coverage.find_service("db"), Presence::elsewhere);
    EXPECT_EQ(coverage.find_service("nothing"), Presence::missing);
    EXPECT_EQ(coverage.find_node("HOST1"), Presence::followed);
    EXPECT_EQ(coverage.find_node("nobody"), Presence::elsewhere);

    auto goes = support::publication(2);
    goes.services = {support::gone_service("Web")};
    coverage.remove_gone(goes);
    EXPECT_EQ(coverage.find_service("web"), Presence::elsewhere);
}

TEST(Coverage, notes_the_demand_for_followed_names) {
    Coverage coverage;
    auto step = support::publication(1);
    step.services = {{.after = support::make_service("web", {})}};
    coverage.add_new(step);
    EXPECT_FALSE(coverage.is_in_demand("web"));

    EXPECT_EQ(coverage.find_service("WEB"), Presence::followed);
    EXPECT_EQ(coverage.find_service("nothing"), Presence::missing);

    EXPECT_TRUE(coverage.is_in_demand("web"));
    EXPECT_FALSE(coverage.is_in_demand("nothing"));
    coverage.forget_demand();
    EXPECT_FALSE(coverage.is_in_demand("web"));
}

}  // namespace
}  // namespace agent::following
