#include "agent/cli/services/unit_drop_in.hpp"

#include "tests/support/fake_agent.hpp"

#include <gtest/gtest.h>

namespace {

// tests/system/units_test.py writes and removes the file under a real systemd.
TEST(UnitDropIn, what_the_file_cannot_hold_is_a_usage_error) {
    const auto refused = [](const std::string& flag, const std::string& value) {
        const auto ran = tests::run_command({"register", "--unit", "web", flag, value});
        EXPECT_EQ(ran.code, agent::cli::exit_usage);
        return ran.err;
    };

    EXPECT_NE(refused("--check-udp", "nowhere").find("Check="), std::string::npos);
    EXPECT_NE(refused("--start-period", "10s").find("--check-http"), std::string::npos);
    EXPECT_NE(refused("--weight", "0").find("--weight"), std::string::npos);
    EXPECT_TRUE(
        refused("--address", "0.0.0.0").starts_with("roster register: [X-Roster]:2: Address="));
}

TEST(UnitDropIn, keeps_the_commands_that_stop_the_unit) {
    const std::string others = "# /lib/systemd/system/web.service\n"
                               "[Service]\n"
                               "ExecStop = /bin/first\n"
                               "ExecStop=\n"
                               "ExecStop\t= /bin/stop \\\n"
                               "# a comment\n"
                               "  --now\n"
                               "[X-Other]\nExecStop=/bin/none\n\n";
    const std::string own = "# /etc/systemd/system/web.service.d/roster.conf\n"
                            "[Service]\nExecStop=\nExecStop=-+/usr/bin/roster drain\n\n";
    const std::string last = "# /etc/systemd/system/web.service.d/z.conf\n"
                             "[Service]\nExecStop=/bin/last\n";

    const std::string kept = "ExecStop=/bin/stop    --now\n";
    EXPECT_EQ(agent::cli::stop_commands(others + own + last, "roster.conf"), kept);
    EXPECT_EQ(agent::cli::stop_commands(others + last, "roster.conf"), kept)
        << "systemd adds those of later files itself";
    EXPECT_EQ(agent::cli::stop_commands(others + own + last, "z.conf"),
              "ExecStop=-+/usr/bin/roster drain\n");
}

}  // namespace
