#include "agent/base/model/pattern.hpp"

#include <gtest/gtest.h>

#include <string>

namespace {

using agent::Pattern;

std::string error_of(const std::string& text) { return Pattern::compile(text).error; }

TEST(Pattern, it_is_found_anywhere_in_the_text) {
    const auto pattern = Pattern::compile("\"status\": ?\"(ok|fine)\"").value.value();

    EXPECT_TRUE(pattern.is_in("{\"status\": \"fine\", \"n\": 1}"));
    EXPECT_FALSE(pattern.is_in("{\"status\": \"bad\"}"));
}

TEST(Pattern, what_is_no_pattern_is_told_why) {
    EXPECT_EQ(error_of("a+"), "");
    EXPECT_EQ(error_of("("), "missing ): (");
    EXPECT_NE(error_of("(a)\\1"), "");
    EXPECT_NE(error_of("\xff"), "");
}

// libstdc++'s compiler took minutes for the first, and all memory for the second.
TEST(Pattern, that_is_long_or_repeats_much_is_refused_at_once) {
    EXPECT_NE(error_of("(?:a*){24000}b"), "");
    EXPECT_EQ(error_of(std::string(90'000, 'a')), "it is longer than 256 bytes");
    EXPECT_EQ(error_of("(a?){900}"), "it repeats too much");
    EXPECT_NE(error_of("((((a{9}){9}){9}){9}){9}"), "");
}

// A matcher that backtracks needs 2^28 steps here, and a stack frame for each character below.
TEST(Pattern, neither_a_wicked_one_nor_a_long_text_hurts) {
    const auto wicked = Pattern::compile("(a+)+$").value.value();
    const auto lazy = Pattern::compile("x.*y").value.value();

    EXPECT_FALSE(wicked.is_in(std::string(28, 'a') + "b"));
    EXPECT_FALSE(lazy.is_in("x" + std::string(60'000, 'z')));
}

}  // namespace
