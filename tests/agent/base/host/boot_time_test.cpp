#include "agent/base/host/boot_time.hpp"

#include "tests/support/set_clocks.hpp"

#include <gtest/gtest.h>

#include <chrono>
#include <optional>

namespace agent::host {
namespace {

using namespace std::chrono_literals;

TEST(BootStamp, a_step_of_the_time_of_day_does_not_change_an_age) {
    SetClocks clocks;
    clocks.running = 5s;
    const auto stored = to_string(boot_stamp(clocks));
    clocks.running = 12s;
    clocks.error = 24h;

    EXPECT_EQ(stored, "5000@first/1");
    EXPECT_EQ(parse_boot_stamp(stored).age_at(boot_stamp(clocks)), 7s);
}

TEST(BootStamp, a_moment_of_another_boot_has_no_age) {
    EXPECT_EQ(parse_boot_stamp("5000@earlier/1").age_at(boot_stamp(SetClocks())), std::nullopt);
}

TEST(BootStamp, an_unreadable_moment_has_no_age) {
    for (const auto* text : {"", "5000", "@first/1", "5s@first/1", "9223372036854775807@first/1"}) {
        EXPECT_EQ(parse_boot_stamp(text), BootStamp()) << text;
    }
    EXPECT_EQ(BootStamp().age_at(BootStamp()), std::nullopt);
}

}  // namespace
}  // namespace agent::host
