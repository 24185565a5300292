#include "agent/base/model/plain_name.hpp"

#include <gtest/gtest.h>

#include <string>

namespace agent {
namespace {

TEST(PlainName, is_neither_a_path_nor_a_flag_nor_long) {
    EXPECT_TRUE(is_plain_name("Web_2-a"));
    EXPECT_TRUE(is_plain_name(std::string(64, 'a')));
    EXPECT_FALSE(is_plain_name(std::string(65, 'a')));
    for (const auto* name : {"", "..", "a/b", "-a", "a b", "a~", "\xC3\xA4"})
        EXPECT_FALSE(is_plain_name(name)) << name;
}

}  // namespace
}  // namespace agent
