#include "modules/fleet/shares/records.hpp"

#include <gtest/gtest.h>

namespace agent::shares {
namespace {

TEST(ShareRecords, a_name_is_one_component_of_a_path) {
    EXPECT_TRUE(is_share_name("index 2026"));
    for (const auto* name : {"", ".", "..", "a/b", "a\nb"}) EXPECT_FALSE(is_share_name(name));
    EXPECT_FALSE(is_share_name(std::string(name_bytes_max + 1, 'a')));
}

TEST(ShareRecords, the_largest_worker_is_read_again) {
    const std::string text(300, '\x01');
    WorkerRecord record{{text, 47, text, text}};
    for (Part part = parts_max - capacity_max; part < parts_max; ++part) record.parts.insert(part);

    const auto read = decode_worker(encode(record));

    ASSERT_TRUE(read);
    EXPECT_EQ(read->parts, record.parts);
    EXPECT_EQ(read->process.pid, 47);
}

TEST(ShareRecords, malformed_znodes_are_refused) {
    EXPECT_EQ(decode_size(encode_size(100)), 100U);
    for (const auto* text : {"", "[]", "{}", R"({"parts":-1})", R"({"parts":100001})"})
        EXPECT_FALSE(decode_size(text)) << text;
    for (const auto* text : {"", "7", R"({"parts":3})", R"({"parts":["a"]})"})
        EXPECT_FALSE(decode_worker(text)) << text;
}

}  // namespace
}  // namespace agent::shares
