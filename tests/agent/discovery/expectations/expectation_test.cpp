#include "agent/discovery/expectations/expectation.hpp"

#include <gtest/gtest.h>

namespace agent::expectations {
namespace {

TEST(Expectation, IsDecodedAsItWasEncoded) {
    const Expectation all{0, 3, "host1", 1000, true, "host2", 2000, "its host was lost", "edge"};
    EXPECT_EQ(decode_expectation(encode(all)).value, all);
    EXPECT_EQ(decode_expectation(encode(Expectation())).value, Expectation());
}

TEST(Expectation, AMalformedRecordIsRefused) {
    for (const auto* text : {"", "[]", R"({"commanded":-1})", R"({"declared":65536})"})
        EXPECT_FALSE(decode_expectation(text).value) << text;
}

TEST(Expectation, TheCommandWinsOverTheDefinition) {
    EXPECT_EQ((Expectation{.declared = 3}.number()), 3);
    EXPECT_EQ((Expectation{.commanded = 0, .declared = 3}.number()), 0);
    EXPECT_FALSE((Expectation{.commanded = 0, .loss = "lost", .sink = "edge"}.is_missed()));
}

TEST(Expectation, AnyNameIsOnePathComponent) {
    EXPECT_EQ(expectation_path("a/b"), "/roster/expected/a%2Fb");
}

}  // namespace
}  // namespace agent::expectations
