#include "modules/fleet/commands/progress_report.hpp"

#include "tests/support/fake_agent.hpp"

#include <gtest/gtest.h>

#include <cstdlib>

namespace agent::cli::fleet {
namespace {

TEST(ProgressReport, it_takes_its_name_and_process_from_the_environment_unless_it_has_its_own) {
    const tests::FakeAgent fake([](const auto&, const auto&) {
        return tests::FakeReply{200, "true"};
    });
    const auto report = [&](std::vector<std::string> words) {
        words.insert(words.begin(), {"jobs", "progress", "--http-addr", fake.address()});
        return tests::run_command(words).code;
    };
    ::unsetenv("ROSTER_PROGRESS");
    EXPECT_EQ(report({"40"}), exit_usage);
    EXPECT_EQ(report({"101", "--name", "x"}), exit_usage);
    ::setenv("ROSTER_PROGRESS", "lock/backup", 1);
    ::setenv("ROSTER_PROGRESS_PID", "47", 1);

    EXPECT_EQ(report({"40%", "copying"}), exit_ok);
    EXPECT_EQ(report({"50", "--name", "own", "--ttl", "5m", "--failed"}), exit_ok);

    EXPECT_EQ(
        fake.requests(),
        (std::vector<std::string>{"PUT /v1/roster/progress/lock%2Fbackup\n"
                                  R"({"Percent":40,"Text":"copying","PID":47})",
                                  "PUT /v1/roster/progress/own\n"
                                  R"({"Percent":50,"Text":"","State":"failed","TTL":"5m"})"}));
}

}  // namespace
}  // namespace agent::cli::fleet
