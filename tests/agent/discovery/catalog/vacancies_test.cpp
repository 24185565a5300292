#include "agent/discovery/catalog/vacancies.hpp"

#include "agent/discovery/verdict/selection.hpp"
#include "tests/support/publications.hpp"

#include <gtest/gtest.h>

#include <chrono>
#include <cstddef>
#include <string>
#include <utility>
#include <vector>

namespace agent::catalog {
namespace {

// The first instance is in the zone "b", and the others are in "a".
class VacanciesTest : public testing::Test {
protected:
    void shrink_to(std::size_t near, const std::vector<std::string>& tags = {}) {
        const auto node = support::make_node("host1", "10.0.0.1");
        std::vector<support::Instance> all(near + 1, {.node = node, .tags = tags, .zone = "a"});
        all.front().zone = "b";
        auto next = *support::make_service("web", all);
        next.vacancies = find_vacancies(&service, next.instances, now);
        service = std::move(next);
    }
    [[nodiscard]] bool is_preferred(const std::vector<std::string>& tags = {}) const {
        const auto choices = verdict::select(service, {.tags = tags, .zone = "a"});
        return choices.front().rule == verdict::Rule::other_zone;
    }

    ServiceView service;
    std::chrono::steady_clock::time_point now;
};

TEST_F(VacanciesTest, a_zone_is_preferred_while_half_of_it_is_left) {
    shrink_to(6);
    shrink_to(3);
    EXPECT_TRUE(is_preferred());
    shrink_to(2);
    EXPECT_FALSE(is_preferred());
    shrink_to(3);
    EXPECT_TRUE(is_preferred());
}

TEST_F(VacanciesTest, a_smaller_zone_is_preferred_again_although_instances_come_and_go) {
    shrink_to(8);
    shrink_to(2);
    for (const auto end = now + vacancy_lasts; now < end; now += std::chrono::minutes(1)) {
        shrink_to(1);
        shrink_to(2);
        EXPECT_FALSE(is_preferred());
    }
    shrink_to(2);
    EXPECT_TRUE(is_preferred());
    EXPECT_TRUE(service.vacancies.empty());
}

TEST_F(VacanciesTest, count_only_for_the_tags_that_they_had) {
    shrink_to(5, {"Blue"});
    shrink_to(1, {"blue", "green"});
    EXPECT_FALSE(is_preferred({"blue"}));
    EXPECT_TRUE(is_preferred({"green"}));
}

TEST_F(VacanciesTest, are_all_counted_beyond_the_limit_of_kinds) {
    constexpr std::size_t count = 1000;
    const auto node = support::make_node("host1", "10.0.0.1");
    std::vector<support::Instance> all;
    for (std::size_t i = 0; i < count; ++i)
        all.push_back({.node = node, .tags = {std::to_string(i)}, .zone = "a"});
    service = *support::make_service("web", all);

    service.vacancies = find_vacancies(&service, {}, now);

    EXPECT_LT(service.vacancies.size(), count);
    EXPECT_EQ(verdict::count_vacant(service, "a", {}), count);
}

}  // namespace
}  // namespace agent::catalog
