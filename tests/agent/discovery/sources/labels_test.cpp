#include "agent/discovery/sources/labels.hpp"

#include "agent/base/model/problem.hpp"
#include "agent/base/model/service.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <utility>
#include <vector>

namespace {

using agent::sources::read_labels;

TEST(Labels, set_the_fields_of_a_service_and_leave_those_of_others_alone) {
    agent::ServiceDefinition service;
    agent::sources::LeftOut left_out;
    const auto fault = read_labels({{"roster.name", "web"},
                                    {"roster.tags", " \"a\", b\\,c\r ,,"},
                                    {"roster.meta.team", "shop"},
                                    {"roster.expect", "3"},
                                    {"roster.port", "anything"},
                                    {"router.rule", "x"}},
                                   {"roster.port"},
                                   ',',
                                   service,
                                   left_out);

    EXPECT_EQ(fault, "");
    EXPECT_TRUE(left_out.empty());
    EXPECT_EQ(service.name, "web");
    EXPECT_THAT(service.tags, testing::ElementsAre("a", "b,c"));
    EXPECT_EQ(service.meta.at("team"), "shop");
    EXPECT_EQ(service.expect, 3);
}

TEST(Labels, a_list_may_stand_in_brackets) {
    using agent::sources::split_list;
    EXPECT_THAT(split_list(R"(["a", "b,c"])", ','), testing::ElementsAre("a", "b,c"));
    EXPECT_THAT(split_list("[a, b]", ','), testing::ElementsAre("a", "b"));
    EXPECT_THAT(split_list("[a],[b]", ','), testing::ElementsAre("[a]", "[b]"));
    EXPECT_THAT(split_list("[a]", ','), testing::ElementsAre("[a]"));
    const std::string commas(std::size_t{4} << 20U, ',');  // as large as a container's description
    EXPECT_EQ(split_list("[\"" + commas + "\", \"b\"]", ',').size(), 2U);
    EXPECT_EQ(split_list("[\"" + commas + "]", ',').size(), 1U);
}

TEST(Labels, of_many_problems_the_gravest_are_named_and_the_others_counted) {
    agent::Problems many(20, {.about = "a"});
    for (auto& one : many) one.severity = agent::Severity::notice;
    many.back() = {.about = "z"};
    agent::Problems shown;
    agent::sources::add_first_problems(shown, many, "containers");

    ASSERT_EQ(shown.size(), 9U);
    EXPECT_EQ(shown.front().about, "z");
    EXPECT_THAT(shown.back().text, testing::HasSubstr("12"));
}

TEST(Labels, a_wrong_one_is_left_out_and_named_without_its_value) {
    const std::vector<std::pair<std::string, std::string>> wrong{
        {"roster.tag", "HUSH"},
        {"rooster.name", "web"},
        {"roster_name", "web"},
        {"Roster.Name", "web"},
        {"roster.meta.a.b", "HUSH"},
        {"roster.meta.consul-a", "HUSH"},
        {"roster.meta.long", "HUSH" + std::string(509, 'x')},
        {"roster.expect", "-1"},
        {"roster.expect", "HUSH"}};
    for (const auto& [key, value] : wrong) {
        agent::ServiceDefinition service;
        agent::sources::LeftOut left_out;
        EXPECT_EQ(read_labels({{key, value}}, {}, ',', service, left_out), "");
        EXPECT_THAT(left_out.text(), testing::HasSubstr(key));
        EXPECT_THAT(left_out.text(), testing::Not(testing::HasSubstr("HUSH")));
        EXPECT_EQ(service, agent::ServiceDefinition());
    }
}

TEST(Labels, a_wrong_name_is_an_error) {
    agent::ServiceDefinition service;
    agent::sources::LeftOut left_out;
    const auto fault = read_labels({{"roster.name", "my HUSH"}}, {}, ',', service, left_out);

    EXPECT_THAT(fault, testing::HasSubstr("roster.name"));
    EXPECT_THAT(fault, testing::Not(testing::HasSubstr("HUSH")));
}

}  // namespace
