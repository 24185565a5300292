#include "agent/base/host/boot_time.hpp"

#include "tests/support/set_clocks.hpp"

#include <gtest/gtest.h>

#include <chrono>
#include <optional>

namespace agent::host {
namespace {

using std::chrono_literals::operator""h;
using std::chrono_literals::operator""s;

TEST(BootStamp, a_step_of_the_time_of_day_does_not_change_an_age) {
    SetClocks clocks;
    clocks.running = 5s;
    const auto stored = to_string(boot_stamp(clocks));
    clocks.running = 12s;
    clocks.error = 24h;

    EXPECT_EQ(stored, "5000@first");
    EXPECT_EQ(parse_boot_stamp(stored).age_at(boot_stamp(clocks)), 7s);
}

TEST(BootStamp, a_moment_of_another_boot_has_no_age) {
    EXPECT_EQ(parse_boot_stamp("5000@earlier").age_at(boot_stamp(SetClocks())), std::nullopt);
}

TEST(BootStamp, the_restart_of_a_container_is_no_boot) {
    SetClocks clocks;
    const auto before = boot_stamp(clocks);
    clocks.boot = "first/2";
    clocks.running = 3s;

    EXPECT_EQ(before.age_at(boot_stamp(clocks)), 3s);
}

TEST(BootStamp, an_unreadable_moment_has_no_age) {
    for (const auto* text : {"", "5000", "@first/1", "5s@first/1", "9223372036854775807@first/1"}) {
        EXPECT_EQ(parse_boot_stamp(text), BootStamp()) << text;
    }
    EXPECT_EQ(BootStamp().age_at(BootStamp()), std::nullopt);
}

}  // namespace
}  // namespace agent::host
