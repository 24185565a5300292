#include "modules/fleet/jobs/settings.hpp"

#include "tests/agent/configuration_text.hpp"

#include <gtest/gtest.h>

namespace {

const std::string named_command = "[[command]]\nname = 'x'\n";

TEST(ConfigCommands, a_command_has_its_program_parameters_user_and_limits) {
    const auto config = tests::good(
        named_command + R"(run = ["/usr/bin/systemctl", "restart", "web@{instance}.service"]
params = { instance = "[a-z]+" }
user = "root"
timeout = "30s"
memory_max = "512M"
)");

    const agent::jobs::CommandConfig expected{
        .name = "x",
        .run = {"/usr/bin/systemctl", "restart", "web@{instance}.service"},
        .params = {{"instance", "[a-z]+"}},
        .user = "root",
        .timeout = std::chrono::seconds(30),
        .memory_max = 512U << 20U};
    EXPECT_EQ(config.modules.get<agent::jobs::AllowedCommands>(), std::vector{expected});
}

TEST(ConfigCommands, the_usual_ways_to_reboot_are_known) {
    for (const auto* run : {"['/usr/bin/systemctl', 'reboot']",
                            "['/usr/bin/systemctl', 'soft-reboot']",
                            "['/usr/bin/systemctl', 'start', 'reboot.target']",
                            "['/sbin/init', '6']",
                            "['/sbin/reboot']",
                            "['/sbin/shutdown', '-r', 'now']",
                            "['/x']\nreboots = true"})
        EXPECT_TRUE(tests::good(named_command + "run = " + run)
                        .modules.get<agent::jobs::AllowedCommands>()
                        .at(0)
                        .reboots)
            << run;
}

TEST(ConfigCommands, each_mistake_is_one_error_in_its_line) {
    for (const auto& [text, line] :
         {std::pair{"", '1'},
          {"run = 'systemctl restart web'", '3'},
          {"run = ['systemctl']", '3'},
          {"run = ['/bin/{a}']\nparams = {a = '.*'}", '3'},
          {"run = ['/x', '{instnace}']\nparams = {instance = '.*'}", '3'},
          {"run = ['/x', '{a}']\nparams = {a = 'x)|(.*'}", '4'},
          {"run = ['/x']\nmemory_max = '512MB'", '4'},
          {"run = ['/sbin/reboot']\nrecovery = '0s'", '4'},
          {"run = ['/x']\n[[command]]\nname = 'x'\nrun = ['/y']", '5'}}) {
        const auto errors = tests::wrong(named_command + text);
        ASSERT_EQ(errors.size(), 1U) << text;
        EXPECT_EQ(errors[0][0], line) << text;
    }
}

}  // namespace
