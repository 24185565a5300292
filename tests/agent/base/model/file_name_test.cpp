#include "agent/base/model/file_name.hpp"

#include <gtest/gtest.h>

namespace agent {
namespace {

TEST(FileName, is_printable_and_stays_within_its_folder) {
    for (const auto* name : {"", "/a", "..", "a/../b", "./a", "a//b", "a\nb", "a\x1b[2J", "\xff"})
        EXPECT_TRUE(check_file_name(name).failed()) << name;
    EXPECT_TRUE(check_file_name(std::string(256, 'a')).failed());
    for (const auto* name : {"a", ".hidden", "a..b", "a/b/", "-rf"})
        EXPECT_FALSE(check_file_name(name).failed()) << name;
}

}  // namespace
}  // namespace agent
