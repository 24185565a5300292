#include "agent/cli/table.hpp"

#include "agent/cli/console.hpp"

#include <gtest/gtest.h>

#include <sstream>

namespace {

TEST(Table, columns_are_aligned_and_the_last_is_not_padded) {
    EXPECT_EQ(agent::cli::format_table({{"NAME", "PORT"}, {"a", "1"}, {"longer", "22"}}),
              "NAME    PORT\n"
              "a       1\n"
              "longer  22\n");
}

TEST(Table, colours_and_letters_of_several_bytes_have_the_width_that_is_seen) {
    std::ostringstream out;
    const agent::cli::Console terminal{out, out, true, {}};
    const auto green = paint(terminal, agent::cli::Colour::green, "ab");

    EXPECT_EQ(agent::cli::format_table({{green, "x"}, {"äö", "y"}, {"abc", "z"}}),
              green + "   x\näö   y\nabc  z\n");
}

TEST(Table, a_cell_can_neither_steer_the_terminal_nor_begin_a_line) {
    EXPECT_EQ(agent::cli::format_table({{"a\x1b[2J\rb\x1b]0;x\x07",
                                         "c\nd\xc2\x9b"
                                         "1m\x7f"}}),
              R"(a\u001b[2J\rb\u001b]0;x\u0007  c\nd\u009b1m\u007f)"
              "\n");
}

TEST(Table, long_lines_go_on_below_their_last_column) {
    EXPECT_EQ(agent::cli::wrap("Options:\n  --name TEXT  a word and many more words\n\nend", 30),
              "Options:\n"
              "  --name TEXT  a word and many\n"
              "               more words\n"
              "\n"
              "end\n");
    EXPECT_EQ(agent::cli::wrap("plain words that are wrapped", 12),
              "plain words\nthat are\nwrapped\n");
    EXPECT_EQ(agent::cli::wrap("averyveryverylongword x", 5), "averyveryverylongword x\n");
}

TEST(Table, a_list_is_joined_and_an_empty_one_is_a_dash) {
    EXPECT_EQ(agent::cli::join({"a", "b"}), "a,b");
    EXPECT_EQ(agent::cli::join({}), "-");
    EXPECT_EQ(agent::cli::format_table({}), "");
}

}  // namespace
