#include "agent/base/model/field_json.hpp"

#include <gtest/gtest.h>

namespace agent {
namespace {

TEST(ValidUtf8, replaces_what_is_not_and_keeps_what_is) {
    EXPECT_EQ(valid_utf8("grün €\U0001F600"), "grün €\U0001F600");
    EXPECT_EQ(valid_utf8("a\xff"), "a\uFFFD");
    EXPECT_EQ(valid_utf8("\xc0\xaf"), "\uFFFD\uFFFD") << "overlong";
    EXPECT_EQ(valid_utf8("\xed\xa0\x80"), "\uFFFD\uFFFD\uFFFD") << "a surrogate";
    EXPECT_EQ(valid_utf8("\xf4\x90\x80\x80"), "\uFFFD\uFFFD\uFFFD\uFFFD") << "beyond Unicode";
    EXPECT_EQ(valid_utf8("\xe2\x82"), "\uFFFD\uFFFD") << "cut short";
    EXPECT_EQ(valid_utf8("ab€", 4), "ab") << "what does not fit whole is left out";
    EXPECT_EQ(valid_utf8("ab€", 5), "ab€");
}

}  // namespace
}  // namespace agent
