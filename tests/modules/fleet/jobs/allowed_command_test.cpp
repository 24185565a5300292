#include "modules/fleet/jobs/allowed_command.hpp"

#include <gtest/gtest.h>

namespace agent::jobs {
namespace {

using Words = std::vector<std::string>;

Words allowed_words(Params params, const std::string& pattern = "[a-z]+|[0-9]+") {
    const CommandConfig command{.name = "restart",
                                .run = {"/bin/x", "web@{a}.service", "{}", "{print}"},
                                .params = {{"a", pattern}}};
    const auto allowed =
        allow_command({command}, {.command = "restart", .params = std::move(params)});
    EXPECT_NE(allowed.value.has_value(), !allowed.error.empty());
    return allowed.value ? allowed.value->run : Words();
}

TEST(AllowedCommand, a_parameter_stays_inside_its_argument) {
    EXPECT_EQ(allowed_words({{"a", "blue"}}),
              (Words{"/bin/x", "web@blue.service", "{}", "{print}"}));
    EXPECT_EQ(allowed_words({{"a", "; rm -rf / {a} $HOME"}}, ".*").at(1),
              "web@; rm -rf / {a} $HOME.service");
}

TEST(AllowedCommand, a_parameter_must_match_as_a_whole) {
    for (const auto* value : {"", "a1", "1a", "a; rm -rf /", "a\n", "a\nb"})
        EXPECT_EQ(allowed_words({{"a", value}}), Words()) << value;
}

TEST(AllowedCommand, no_pattern_allows_control_characters_or_endless_text) {
    for (const auto& value : Words{
             "a\nb", std::string("a\0b", 3), "\x1b[2J", "\xC2\x9B", "\xFF", std::string(257, 'a')})
        EXPECT_EQ(allowed_words({{"a", value}}, "(?s).*"), Words()) << value;
}

TEST(AllowedCommand, the_parameters_are_exactly_those_of_the_configuration) {
    EXPECT_EQ(allowed_words({}), Words());
    EXPECT_EQ(allowed_words({{"a", "x"}, {"print", "x"}}), Words());
    EXPECT_FALSE(allow_command({}, {.command = "restart"}).value);
}

}  // namespace
}  // namespace agent::jobs
