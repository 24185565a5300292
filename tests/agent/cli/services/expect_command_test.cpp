#include "tests/support/fake_agent.hpp"

#include <gtest/gtest.h>

namespace {

TEST(ExpectCommand, a_number_is_set_and_removed) {
    tests::FakeAgent fake([](const auto&, const auto&) { return tests::FakeReply{}; });

    for (const auto* word : {"3", "0", "--unset"})
        tests::run_command({"expect", "a/b", word, "--http-addr", fake.address()});

    EXPECT_EQ(fake.requests(),
              (std::vector<std::string>{"PUT /v1/roster/expected/a%2Fb?count=3",
                                        "PUT /v1/roster/expected/a%2Fb?count=0",
                                        "DELETE /v1/roster/expected/a%2Fb"}));
}

TEST(ExpectCommand, a_wrong_number_or_name_is_not_sent) {
    tests::FakeAgent fake([](const auto&, const auto&) { return tests::FakeReply{}; });
    const auto code_of = [&](const char* service, const char* count) {
        return tests::run_command({"expect", service, count, "--http-addr", fake.address()}).code;
    };

    for (const auto* count : {"three", "-1", "65536", "1.5", ""})
        EXPECT_EQ(code_of("web", count), agent::cli::exit_usage) << count;
    EXPECT_EQ(code_of("", "3"), agent::cli::exit_usage);
    EXPECT_TRUE(fake.requests().empty());
}

}  // namespace
