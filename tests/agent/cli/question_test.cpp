#include "agent/cli/question.hpp"

#include <gtest/gtest.h>

#include <iostream>
#include <sstream>

namespace agent::cli {
namespace {

TEST(Question, only_yes_agrees) {
    std::ostringstream said;
    const Console console{said, said, false, {}};
    std::istringstream typed("y\nyes\n\nn\nyesterday\n");
    auto* const input = std::cin.rdbuf(typed.rdbuf());
    std::string answers;
    for (int i = 0; i < 6; ++i) answers += agrees(console, "Go\aon?") ? 'y' : 'n';
    std::cin.rdbuf(input);

    EXPECT_EQ(answers, "yynnnn");
    EXPECT_TRUE(said.str().starts_with("Go\\u0007on? [y/N] "));
    EXPECT_FALSE(can_ask(console)) << "it is not a terminal";
}

}  // namespace
}  // namespace agent::cli
