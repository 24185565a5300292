#include "modules/fleet/repair/settings.hpp"

#include "tests/agent/configuration_text.hpp"

#include <gtest/gtest.h>

namespace agent::repair {
namespace {

TEST(RepairSettings, a_full_disk_needs_a_command_without_parameters) {
    const std::string clean = "[repair]\nfull_disk = 'clean'\n[[command]]\nname = 'clean'\n";

    EXPECT_EQ(tests::good(clean + "run = ['/bin/true']").repairs,
              (std::vector<config::RepairRule>{{"", "", "clean"}}));
    EXPECT_EQ(tests::wrong(clean + "run = ['/bin/true', '{a}']\nparams = { a = 'b' }"),
              tests::Lines{"2: clean"});
    EXPECT_EQ(tests::wrong("[repair]\nfull_disk = 'restart'\n").size(), 1U);
}

TEST(RepairSettings, budgets_have_their_bounds) {
    const auto config = tests::good("[repair]\nobserve = true\npause = '1s'\n");

    EXPECT_EQ(config.modules.get<RepairConfig>(),
              (RepairConfig{.observe = true, .pause = std::chrono::seconds(1)}));
    EXPECT_EQ(tests::wrong("[repair]\nattempts_max = 0\n"), tests::Lines{"2: attempts_max"});
}

}  // namespace
}  // namespace agent::repair
