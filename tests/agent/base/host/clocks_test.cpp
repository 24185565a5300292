#include "agent/base/host/clocks.hpp"

#include <gtest/gtest.h>

#include <chrono>
#include <fstream>
#include <string>

namespace agent::host {
namespace {

TEST(LinuxClocks, the_wall_clock_counts_milliseconds_since_1970) {
    const auto before = std::chrono::system_clock::now().time_since_epoch();
    const std::chrono::milliseconds now(linux_clocks().wall_ms());

    EXPECT_LT(std::chrono::abs(now - before), std::chrono::minutes(1));
}

TEST(LinuxClocks, the_id_of_a_boot_begins_with_that_of_the_kernel) {
    std::string kernel;
    std::ifstream("/proc/sys/kernel/random/boot_id") >> kernel;

    EXPECT_TRUE(linux_clocks().boot_id().starts_with(kernel + "/"));
}

}  // namespace
}  // namespace agent::host
