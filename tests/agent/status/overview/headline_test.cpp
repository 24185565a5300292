#include "agent/status/overview/headline.hpp"

#include <gtest/gtest.h>

namespace agent::overview {
namespace {

Overview with_down(std::vector<std::string> names) {
    Overview overview;
    overview.core.is_reachable = true;
    overview.services = 42;
    overview.down = names.size();
    for (auto& name : names)
        overview.wrong.push_back({.name = std::move(name), .level = Level::down});
    return overview;
}

bool says(const Overview& overview, std::string_view part) {
    return headline(overview).find(part) != std::string::npos;
}

TEST(Headline, names_services_that_nobody_serves) {
    EXPECT_TRUE(says(with_down({"a"}), "a has"));
    EXPECT_TRUE(says(with_down({"a", "b", "c"}), "a, b and c have"));
    EXPECT_TRUE(says(with_down({"a", "b", "c", "d"}), "a, b and 2 more have"));
    EXPECT_TRUE(says(with_down({}), "42"));
}

TEST(Headline, counts_an_ill_service_for_which_the_list_has_no_room) {
    auto overview = with_down({});
    overview.trouble = 1;
    overview.wrong = {{.subject = Subject::host, .name = "host1"}};

    EXPECT_TRUE(says(overview, "1 of 42"));
}

TEST(Headline, tells_whether_the_core_is_reachable) {
    auto overview = with_down({});
    const auto connected = headline(overview);
    overview.core.is_reachable = false;

    EXPECT_NE(headline(overview), connected);
}

}  // namespace
}  // namespace agent::overview
