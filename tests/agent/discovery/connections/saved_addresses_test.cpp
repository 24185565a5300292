#include "agent/discovery/connections/saved_addresses.hpp"

#include <gtest/gtest.h>

namespace agent::connections {
namespace {

TEST(SavedAddresses, are_read_as_written_and_only_as_a_whole) {
    const SavedAddresses saved{"zk1:2181", {{"db", 2}, {"web", 1}}};
    const auto text = encode(saved);

    EXPECT_EQ(decode_saved_addresses(text).value, saved);
    EXPECT_FALSE(decode_saved_addresses(text.substr(0, text.size() - 1)).value);
    EXPECT_FALSE(decode_saved_addresses(R"({"numbers":{"../a":1}})").value);
}

}  // namespace
}  // namespace agent::connections
