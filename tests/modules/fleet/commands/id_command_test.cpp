#include "tests/support/fake_agent.hpp"

#include <gtest/gtest.h>

namespace {

tests::Ran run_id(const std::string& answer, std::vector<std::string> words) {
    tests::FakeAgent fake([&](const auto&, const auto&) { return tests::FakeReply{200, answer}; });
    words.insert(words.begin(), {"id", "--http-addr", fake.address()});
    return tests::run_command(words);
}

TEST(IdCommand, prints_each_number_in_its_format) {
    const auto ran =
        run_id(R"({"First":7,"Count":2})", {"job", "--format", "j-%03d", "--count", "2"});

    EXPECT_EQ(ran.code, 0) << ran.err;
    EXPECT_EQ(ran.out, "j-007\nj-008\n");
}

TEST(IdCommand, refuses_nonsense) {
    EXPECT_EQ(run_id("{}", {"job"}).code, 1);
    EXPECT_EQ(run_id("{}", {"job", "--format", "job"}).code, 2);
    EXPECT_EQ(run_id("{}", {"job", "--count", "0"}).code, 2);
}

}  // namespace
