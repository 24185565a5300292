#include "agent/base/model/unquoted.hpp"

#include <gtest/gtest.h>

namespace agent {
namespace {

TEST(Unquoted, removes_one_pair_of_quotes_and_the_white_space_around_it) {
    EXPECT_EQ(unquoted(" \"a b \"\r"), "a b ");
    EXPECT_EQ(unquoted("'\"a\"'"), "\"a\"");
    EXPECT_EQ(unquoted("\"\""), "");
    EXPECT_EQ(unquoted("\r"), "");
    EXPECT_EQ(unquoted("'a#b' # it's a comment"), "a#b");
}

TEST(Unquoted, keeps_quotes_that_are_no_pair) {
    for (const auto* text : {"\"", "\"a", "a'", "\"a'", R"("a","b")"})
        EXPECT_EQ(unquoted(text), text);
}

}  // namespace
}  // namespace agent
