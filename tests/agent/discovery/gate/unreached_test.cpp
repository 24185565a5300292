#include "agent/discovery/gate/unreached.hpp"

#include "agent/base/model/service.hpp"
#include "tests/support/publications.hpp"

#include <gtest/gtest.h>

namespace agent::gate {
namespace {

TEST(Unreached, are_listed_by_the_host_that_reports_them) {
    NodeRecord record;
    record.problems = {{.name = "sink_failing", .about = "edge", .service = "web"},
                       {.name = "instance_unreachable", .about = "b", .service = "Web"},
                       {.name = "instance_unreachable", .about = "c"}};

    const auto all =
        list_unreached({support::make_node("a", "", record), support::make_node("b", "")});

    ASSERT_EQ(all.size(), 1U);
    const auto& reports = all.at("a");
    ASSERT_EQ(reports.size(), 2U);
    EXPECT_EQ(reports[0].host, "b");
    EXPECT_TRUE(reports[0].is_about("web"));
    EXPECT_FALSE(reports[0].is_about("db"));
    EXPECT_TRUE(reports[1].is_about("db"));
}

}  // namespace
}  // namespace agent::gate
