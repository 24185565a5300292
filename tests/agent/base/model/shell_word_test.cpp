#include "agent/base/model/shell_word.hpp"

#include <gtest/gtest.h>

namespace {

TEST(ShellWord, quotes_what_a_shell_would_not_take_as_text) {
    EXPECT_EQ(agent::shell_word("web-1.example"), "web-1.example");
    EXPECT_EQ(agent::shell_word("a; reboot"), "'a; reboot'");
    EXPECT_EQ(agent::shell_word("$(reboot)"), "'$(reboot)'");
    EXPECT_EQ(agent::shell_word("it's"), R"('it'\''s')");
    EXPECT_EQ(agent::shell_word(""), "''");
}

}  // namespace
