#include "agent/base/config/unit_syntax.hpp"

#include <gtest/gtest.h>

#include <string>
#include <utility>
#include <vector>

namespace {

using Words = std::vector<std::string>;

std::string value_of(const std::string& text) {
    const auto lines = agent::config::read_unit_lines(text);
    return lines.empty() ? "(no line)" : lines.back().value.value_or("(no value)");
}

TEST(UnitSyntax, of_sections_and_settings) {
    const auto lines =
        agent::config::read_unit_lines("\xef\xbb\xbf# c\r\n[Unit]\r\n\r\n Key = a b \r\n"
                                       "; c\r\n[Service]\r\nword\r\n");

    ASSERT_EQ(lines.size(), 4U);
    EXPECT_EQ(lines[0].section, "Unit");
    EXPECT_EQ(lines[0].key, "");
    EXPECT_EQ(lines[1].section, "Unit");
    EXPECT_EQ(lines[1].key, "Key");
    EXPECT_EQ(lines[1].value, "a b");
    EXPECT_EQ(lines[1].number, 4);
    EXPECT_EQ(lines[3].section, "Service");
    EXPECT_EQ(lines[3].key, "word");
    EXPECT_EQ(lines[3].value, std::nullopt);
}

TEST(UnitSyntax, a_backslash_continues_a_line_and_skips_comments) {
    EXPECT_EQ(value_of("k=a\\\n  b"), "a   b");
    EXPECT_EQ(value_of("k=a\\\n# c\n; c\\\nb"), "a b");
    EXPECT_EQ(value_of("k=a\\"), "a");
    EXPECT_EQ(value_of("k=a\\\\\nl=b"), "b") << "two backslashes stand for one";
    const auto lines = agent::config::read_unit_lines("k=a\\\n\nl=b");
    ASSERT_EQ(lines.size(), 2U) << "an empty line ends it";
    EXPECT_EQ(lines[1].number, 3);
}

TEST(UnitSyntax, quotes_and_escapes_keep_spaces_in_a_word) {
    const std::vector<std::pair<std::string, Words>> values{
        {"", {}},
        {"a  b\tc", {"a", "b", "c"}},
        {R"("a b" 'c "d"' e)", {"a b", "c \"d\"", "e"}},
        {R"(key="a b" "")", {"key=a b", ""}},
        {R"(a\ b a\sb \x41\102\u00e9\n)", {"a\\", "b", "a b", "AB\u00e9\n"}},
        {R"(C:\dir \\)", {"C:\\dir", "\\"}},
    };
    for (const auto& [value, words] : values)
        EXPECT_EQ(agent::config::split_words(value), words) << value;

    EXPECT_EQ(agent::config::split_words("\"a b"), std::nullopt);
    EXPECT_EQ(agent::config::split_words("it's"), std::nullopt);
}

TEST(UnitSyntax, a_quoted_word_reads_back_as_the_same) {
    EXPECT_EQ(agent::config::quote_word("plain"), "plain");
    for (const std::string word : {"", "a b", "it's", "\"", "a\\", "\\n", "\n\t\r", "#x", "é ö"}) {
        EXPECT_EQ(agent::config::split_words(agent::config::quote_word(word)), Words{word}) << word;
        EXPECT_EQ(agent::config::quote_word(word).find('\n'), std::string::npos);
    }
}

}  // namespace
