#include "agent/discovery/connections/virtual_address.hpp"

#include <gtest/gtest.h>

namespace agent::connections {
namespace {

TEST(VirtualAddress, a_record_and_the_counter_are_read_as_written) {
    const AddressRecord record{7, 1234};
    const AddressCounter counter{99, 7, 2};

    EXPECT_EQ(decode_address(encode(record)).value, record);
    EXPECT_EQ(decode_counter(encode(counter)).value, counter);
}

TEST(VirtualAddress, a_record_without_a_valid_number_is_damaged) {
    for (const auto* text : {"", "{}", "[1]", R"({"number":-1})", R"({"number":4294967296})"})
        EXPECT_FALSE(decode_address(text).value) << text;
}

TEST(VirtualAddress, only_a_name_of_one_label_gets_an_address) {
    EXPECT_TRUE(is_addressable("web-1_a"));
    EXPECT_TRUE(is_addressable(std::string(63, 'a')));
    EXPECT_FALSE(is_addressable(std::string(64, 'a')));
    for (const auto* name : {"", "a.b", "a b", "a/b", "*", "Web"})
        EXPECT_FALSE(is_addressable(name)) << name;
}

}  // namespace
}  // namespace agent::connections
