#include "modules/page/pulse.hpp"

#include "tests/modules/page/lists.hpp"

#include <gtest/gtest.h>

namespace http::page {
namespace {

TEST(PagePulse, names_the_agent_and_its_time_even_without_the_core) {
    ServerOptions options;
    options.clock_ms = [] { return std::int64_t{4711}; };

    const auto pulse = read_list(Face(options), "pulse");

    EXPECT_EQ(pulse.at("Node"), "host1");
    EXPECT_EQ(pulse.at("NowMs"), 4711);
}

TEST(PagePulse, refuses_changes_without_a_duration) {
    EXPECT_EQ(Face().get("/v1/roster/page/changes?since=never").status, 400);
}

}  // namespace
}  // namespace http::page
