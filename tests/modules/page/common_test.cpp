#include "modules/page/common.hpp"

#include "tests/support/publications.hpp"

#include <gtest/gtest.h>

namespace http::page {
namespace {

constexpr auto failed = agent::Health::critical;

Common common_of(const std::vector<support::Instance>& instances) {
    const auto service = support::make_service("web", instances);
    Census census;
    for (const auto& instance : service->instances) census.add(instance);
    return census.find_common(Census::Compared::everything);
}

struct PageCommon : testing::Test {
    std::shared_ptr<const agent::catalog::NodeView> a = support::make_node("a", "10.0.0.1");
    std::shared_ptr<const agent::catalog::NodeView> b = support::make_node("b", "10.0.0.2");
};

TEST_F(PageCommon, names_the_release_that_only_the_failing_have) {
    const auto common =
        common_of({{.node = a, .tags = {"http"}, .health = failed, .meta = {{"version", "2"}}},
                   {.node = b, .tags = {"http"}, .health = failed, .meta = {{"version", "2"}}},
                   {.node = a, .tags = {"http"}, .meta = {{"version", "1"}}},
                   {.node = b, .tags = {"http"}, .draining = true, .meta = {{"version", "2"}}}});

    EXPECT_EQ(common.ill, 2U);
    EXPECT_EQ(common.healthy, 1U);
    EXPECT_EQ(common.traits, (std::vector<Trait>{{"meta", "version", "2", 0}}));
}

TEST_F(PageCommon, names_the_host_and_not_also_its_zone) {
    const auto common = common_of({{.node = a, .health = failed, .zone = "x"},
                                   {.node = a, .health = failed, .zone = "x"},
                                   {.node = b, .zone = "y"}});

    EXPECT_EQ(common.traits, (std::vector<Trait>{{"host", "", "a", 0}}));
}

TEST_F(PageCommon, says_nothing_if_half_of_the_healthy_have_it_too) {
    const support::Instance ill{.node = a, .health = failed};
    EXPECT_TRUE(common_of({ill, ill, {.node = a}, {.node = b}}).traits.empty());
    EXPECT_EQ(common_of({ill, ill, {.node = a}, {.node = b}, {.node = b}}).traits.at(0).others, 1U);
}

TEST_F(PageCommon, says_nothing_of_a_single_instance_or_without_healthy_ones) {
    const support::Instance ill{.node = a, .health = failed};
    EXPECT_TRUE(common_of({ill, {.node = b}}).traits.empty());
    EXPECT_TRUE(common_of({ill, ill}).traits.empty());
}

TEST_F(PageCommon, counts_as_steady_what_has_not_changed_on_the_time_axis) {
    auto service = *support::make_service(
        "web", {{.node = a, .health = failed}, {.node = b, .health = failed}});
    support::edit(service)->back().since_ms = 1000;
    Census census(1000);
    for (const auto& instance : service.instances) census.add(instance);

    EXPECT_EQ(census.counts().of(State::failing), 2U);
    EXPECT_EQ(census.steady().of(State::failing), 1U);
}

}  // namespace
}  // namespace http::page
