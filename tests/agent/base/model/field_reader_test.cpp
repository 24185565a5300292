#include "agent/base/model/field_reader.hpp"

#include <gtest/gtest.h>

namespace agent {
namespace {

TEST(FieldReader, reads_a_noun_and_keeps_its_defaults) {
    const auto read =
        decode_fields<TaggedAddress>(R"({"address":"10.0.0.1","other":1,"port":null})");

    ASSERT_TRUE(read.value) << read.error;
    EXPECT_EQ(read.value->address, "10.0.0.1");
    EXPECT_EQ(read.value->port, 0);
}

TEST(FieldReader, tells_the_first_error) {
    EXPECT_EQ(decode_fields<TaggedAddress>(R"({"address":1,"port":"x"})").error,
              "address must be a string");
    EXPECT_EQ(decode_fields<TaggedAddress>("[]").error, "not a JSON object");
    EXPECT_EQ(decode_fields<TaggedAddress>("{").error, "not JSON: incomplete JSON");
}

}  // namespace
}  // namespace agent
