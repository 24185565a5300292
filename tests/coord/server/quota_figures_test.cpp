#include "coord/server/quota_figures.hpp"

#include <gtest/gtest.h>

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

namespace coord {
namespace {

using Lines = std::vector<std::pair<std::string, std::int64_t>>;

TEST(QuotaFigures, quotas_of_a_namespace_are_added_up_under_zookeepers_names) {
    QuotaFigures figures;

    figures.set({{"/app/a", 5, -1, 2, 30}, {"/app/b", 7, 100, 1, 4}});

    EXPECT_EQ(figures.mntr(),
              (Lines{{"app_quota_count_limit_per_namespace", 12},
                     {"app_quota_bytes_limit_per_namespace", 99},
                     {"app_quota_count_usage_per_namespace", 3},
                     {"app_quota_bytes_usage_per_namespace", 34}}));
}

TEST(QuotaFigures, mntr_counts_only_hard_limits_and_metrics_count_both) {
    QuotaFigures figures;

    figures.add({"/app", "znodes", true, 6, 5}, true, {});
    figures.add({"/app", "znodes", false, 6, 5}, false, {});
    figures.add({"/app", "bytes", false, 6, 5}, false, {});
    figures.add({"/soft", "bytes", false, 6, 5}, false, {});

    EXPECT_EQ(figures.mntr(), (Lines{{"app_quota_exceeded_error_per_namespace", 1}}));
    const auto metrics = figures.metrics();
    ASSERT_EQ(metrics.size(), 4U);
    EXPECT_EQ(metrics[0].name, "roster_coord_quota_exceeded_total");
    EXPECT_EQ(metrics[0].value, 1);
    EXPECT_EQ(metrics[1].labels[1].second, "soft");
    EXPECT_EQ(metrics[1].value, 2);
}

TEST(QuotaFigures, an_excess_is_a_notice) {
    QuotaFigures figures;

    figures.add({"/app", "znodes", true, 6, 5}, true, {});

    const auto faults = current_reporter()->list_faults();
    EXPECT_EQ(std::ranges::count(faults, "quota_exceeded", &RaisedFault::name), 1);
}

TEST(QuotaFigures, a_removed_quota_has_no_figures) {
    QuotaFigures figures;
    figures.set({{"/app", 5, -1, 2, 30}});

    figures.set({});

    EXPECT_TRUE(figures.mntr().empty());
    EXPECT_TRUE(figures.metrics().empty());
}

TEST(QuotaFigures, namespaces_above_the_limit_are_combined) {
    QuotaFigures figures;
    for (std::size_t i = 0; i < QuotaFigures::namespaces_max + 10; ++i) {
        figures.add({"/n" + std::to_string(i), "znodes", true, 6, 5}, true, {});
    }

    const auto lines = figures.mntr();

    EXPECT_EQ(lines.size(), QuotaFigures::namespaces_max + 1);
    EXPECT_TRUE(std::find(lines.begin(),
                          lines.end(),
                          std::pair<std::string, std::int64_t>(
                              "other_quota_exceeded_error_per_namespace", 10)) != lines.end());
}

}  // namespace
}  // namespace coord
