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

TEST(Expectation, AUserCannotSilenceAServiceWithoutANumber) {
    const Expectation living{.since_ms = 1};
    const Expectation missed{.since_ms = 1, .is_established = true, .ended_ms = 2, .loss = "lost"};
    const Expectation notice{.since_ms = 1, .ended_ms = 2, .loss = "lost"};

    for (const auto& record : {living, missed, Expectation{.sink = "edge"}}) {
        EXPECT_FALSE(with_command(record, 0, "1000@a"));
        EXPECT_TRUE(with_command(record, 0, ""));
        const auto own = with_command(record, 2, "1000@a").value_or(Expectation());
        EXPECT_EQ(own.number(), 2);
        EXPECT_FALSE(with_command(own, 0, "1000@a"));
        EXPECT_EQ(with_command(own, std::nullopt, "1000@a"), record);
    }
    EXPECT_TRUE(with_command(notice, 0, "1000@a"));
}

TEST(Expectation, AUsersNumberDoesNotLowerALaterDefinition) {
    EXPECT_EQ((Expectation{.commanded = 1, .declared = 3, .commanded_by = "1000@a"}.number()), 3);
}

TEST(Expectation, ARaisedZeroBelongsToTheUserWhoRaisedIt) {
    const Expectation zero{.commanded = 0, .declared = 3, .is_commanded_by_right = true};
    EXPECT_EQ(with_command(zero, 0, "1000@a"), zero);
    EXPECT_FALSE(with_command(zero, std::nullopt, "1000@a"));

    const auto raised = with_command(zero, 1, "1000@a").value();
    EXPECT_EQ(raised.commanded_by, "1000@a");
    EXPECT_EQ(raised.number(), 3);
    EXPECT_FALSE(with_command(raised, 0, "1000@a"));
    EXPECT_TRUE(with_command({.commanded = 1}, 2, "1000@a").value().is_final());
}

TEST(Expectation, AUserMaySayZeroOnlyForAServiceThatIsWhollyTheirOwn) {
    const Expectation own{.declared = 2, .is_established = true, .declared_by = "1000"};
    EXPECT_EQ(with_command(own, 0, "1000@b").value().number(), 0);
    EXPECT_FALSE(with_command(own, 1, "1000@b"));
    for (const auto* other : {"100@b", "10000@b", "1001@b"})
        EXPECT_FALSE(with_command(own, 0, other)) << other;

    auto shared = own;
    shared.is_shared = true;
    EXPECT_FALSE(with_command(shared, 0, "1000@b"));
    EXPECT_EQ(decode_expectation(encode(shared)).value, shared);
    auto followed = own;
    followed.sink = "edge";
    EXPECT_FALSE(with_command(followed, 0, "1000@b"));

    EXPECT_TRUE(names_user("token%20x@b", "token x"));
    EXPECT_FALSE(names_user("@b", ""));
}

TEST(Expectation, AnyUserMayLowerANumberWithoutAnAuthorUntilRootSetsIt) {
    const auto old = decode_expectation(R"({"commanded":7})").value.value();
    EXPECT_EQ(with_command(old, 2, "1000@a").value().number(), 2);
    EXPECT_EQ(with_command(old, std::nullopt, "1000@a"), Expectation());
    auto declared = old;
    declared.declared = 3;
    EXPECT_EQ(with_command(declared, 0, "1000@a").value().number(), 3);

    const auto roots = decode_expectation(encode(with_command(old, 7, "").value())).value.value();
    EXPECT_FALSE(with_command(roots, 2, "1000@a"));
}

TEST(Expectation, AnyNameIsOnePathComponent) {
    EXPECT_EQ(expectation_path("a/b"), "/roster/expected/a%2Fb");
}

}  // namespace
}  // namespace agent::expectations
