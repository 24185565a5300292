#include "agent/discovery/remote/frame.hpp"

#include <gtest/gtest.h>

namespace agent::remote {
namespace {

TEST(SiteFrame, is_read_as_it_was_written) {
    const Frame frame{.sums = {{0, 7}},
                      .number = 2,
                      .put = {{"web/1@host1", "{}\n{}"}},
                      .remove = {"web/2@host1"},
                      .complete = std::vector<std::uint32_t>(),
                      .is_draining = true};

    EXPECT_EQ(decode_frame(encode(frame)).value, frame);
    EXPECT_EQ(decode_frame(R"({"of a later release":[1]})").value, Frame());
}

TEST(SiteFrame, nonsense_is_refused_and_a_reason_is_safe_to_print) {
    for (const auto* json : {"", "[]", R"({"sums":[]})", R"({"number":-1})", R"({"put":[7]})"})
        EXPECT_FALSE(decode_frame(json).value) << json;

    const auto end = decode_frame(encode(Frame{.end = "\x1b" + std::string(999, 'x')})).value->end;
    EXPECT_EQ(end.size(), 200U);
    EXPECT_EQ(end.find('\x1b'), std::string::npos);
}

TEST(SiteFrame, all_releases_put_a_key_into_the_same_bucket) {
    EXPECT_EQ(hash_of("web/1@host1"), 0x75a5a98c762adf87U);
}

}  // namespace
}  // namespace agent::remote
