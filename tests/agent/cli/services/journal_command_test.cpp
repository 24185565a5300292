#include "tests/support/fake_agent.hpp"

#include <gtest/gtest.h>

namespace {

using tests::FakeReply;
using tests::run_command;

constexpr const char* one_change =
    R"([{"ID": "a1", "TimeMs": 940123, "Index": 7, "Kind": "instance",
  "Service": "web", "ServiceID": "web-1", "Node": "host1", "Key": "", "Change": "state",
  "From": "passing", "To": "critical", "Reason": "check tcp:80: \u001b[2Jrefused\u0007", "By": "",
  "What": "passing -> critical", "Why": ""}])";

TEST(JournalCommand, prints_a_line_for_each_change_without_control_characters) {
    tests::FakeAgent fake([](const auto&, const auto&) { return FakeReply{200, one_change}; });

    const auto ran = run_command({"journal", "web", "--http-addr", fake.address()});

    EXPECT_EQ(ran.code, agent::cli::exit_ok) << ran.err;
    EXPECT_NE(ran.out.find("web-1@host1  passing -> critical  check tcp:80:"), std::string::npos)
        << ran.out;
    EXPECT_EQ(ran.out.find_first_of("\x1b\x07"), std::string::npos);
    EXPECT_EQ(fake.requests(),
              std::vector<std::string>{"GET /v1/roster/journal?stale&limit=100&name=web"});
}

TEST(JournalCommand, says_since_when_the_agent_knows) {
    tests::FakeAgent fake([](const auto&, const auto&) {
        return FakeReply{200, "[]", "X-Roster-Since: 4102444800000\r\n"};
    });

    const auto ran = run_command({"journal", "--since", "10m", "--http-addr", fake.address()});

    EXPECT_EQ(ran.code, agent::cli::exit_ok);
    EXPECT_NE(ran.err.find("knows only what has happened since 2"), std::string::npos) << ran.err;
    EXPECT_EQ(ran.out, "");
}

TEST(JournalCommand, refuses_a_time_in_the_future) {
    EXPECT_EQ(run_command({"journal", "--since", "tomorrow"}).code, agent::cli::exit_usage);
}

TEST(JournalCommand, refuses_a_wrong_time_and_names_the_right_ones) {
    const auto ran = run_command({"journal", "--since", "lately"});

    EXPECT_EQ(ran.code, agent::cli::exit_usage);
    EXPECT_EQ(
        ran.err,
        "roster journal: --since: \"lately\" is not a time: write 10m, 2d, 14:05, 2026-12-24 or "
        "2026-12-24T14:05:00Z\n");
}

}  // namespace
