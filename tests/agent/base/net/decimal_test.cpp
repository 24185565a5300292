#include "agent/base/net/decimal.hpp"

#include <gtest/gtest.h>

#include <limits>

namespace {

using agent::net::parse_decimal;

TEST(Decimal, is_read_without_a_base_of_its_own) {
    for (const auto* text : {"80", "080", "+80", " 80\t", "80\r\n"})
        EXPECT_EQ(parse_decimal(text), 80) << text;
    EXPECT_EQ(parse_decimal("010"), 10);
    EXPECT_EQ(parse_decimal("-1"), -1);
    EXPECT_EQ(parse_decimal("9223372036854775807"), std::numeric_limits<std::int64_t>::max());
}

TEST(Decimal, is_nothing_else) {
    for (const auto* text : {"",
                             " ",
                             "0x50",
                             "1e3",
                             "80.0",
                             "8 0",
                             "8_0",
                             "+-8",
                             "++8",
                             "http",
                             "9223372036854775808"})
        EXPECT_FALSE(parse_decimal(text)) << text;
}

}  // namespace
