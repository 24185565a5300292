#include "agent/cli/programs/key_environment.hpp"

#include "coord/base/encoding.hpp"
#include "tests/support/fake_agent.hpp"

#include <gtest/gtest.h>

#include <csignal>

namespace agent::cli {
namespace {

// The program returns 7 if it has the value "a b".
tests::Ran run_with_value(const std::optional<std::string>& value) {
    const tests::FakeAgent fake([&](const std::string& line, const auto&) {
        if (!line.ends_with("index=0")) return tests::FakeReply{500, "away"};
        const auto entry = R"([{"Key": "app/color", "ModifyIndex": 5, "Value": ")" +
                           coord::to_base64(value.value_or("")) + "\"}]";
        return tests::FakeReply{value ? 200 : 404, value ? entry : "", "X-Consul-Index: 5\r\n"};
    });
    return tests::run_command({"run",
                               "--env",
                               "COLOR=app/color",
                               "--http-addr",
                               fake.address(),
                               "--",
                               "/bin/sh",
                               "-c",
                               "test \"$COLOR\" = 'a b' && exit 7"});
}

TEST(KeyEnvironment, the_program_starts_with_the_values) {
    EXPECT_EQ(run_with_value("a b").code, 7);
}

TEST(KeyEnvironment, the_program_does_not_start_without_them) {
    EXPECT_EQ(run_with_value(std::nullopt).code, exit_not_found);
    for (const auto& value : {std::string("a\0b", 3), std::string(128U << 10U, 'x')})
        EXPECT_NE(run_with_value(value).err.find("app/color"), std::string::npos);
}

TEST(KeyEnvironment, flags_are_checked) {
    EXPECT_EQ(find_variable_fault("A_1=a=b"), "");
    for (const auto* text : {"A", "A=", "=a", "1A=a", "A B=a"})
        EXPECT_NE(find_variable_fault(text), "") << text;
    EXPECT_EQ(parse_signal_name("HUP"), SIGHUP);
    EXPECT_EQ(parse_signal_name("SIGUSR1"), SIGUSR1);
    EXPECT_FALSE(parse_signal_name(""));
}

}  // namespace
}  // namespace agent::cli
