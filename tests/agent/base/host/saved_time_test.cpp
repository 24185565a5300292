#include "agent/base/host/saved_time.hpp"

#include "coord/base/file.hpp"
#include "tests/support/set_clocks.hpp"
#include "tests/support/temporary_directory.hpp"

#include <gtest/gtest.h>

#include <chrono>
#include <filesystem>
#include <string>
#include <sys/xattr.h>

namespace agent::host {
namespace {

using std::chrono_literals::operator""h;
using std::chrono_literals::operator""ms;
using std::chrono_literals::operator""s;

class SavedTimeTest : public testing::Test {
protected:
    SavedTimeTest() {
        coord::replace_file(file, "content");
        clocks.running = 50s;
        stamp_file(file, boot_stamp(clocks));
    }
    [[nodiscard]] std::chrono::milliseconds age() const {
        return last_written(file).age_at(time_to_save(clocks));
    }

    const coord::TemporaryDirectory directory;
    const std::filesystem::path file = directory / "file";
    SetClocks clocks;
};

TEST_F(SavedTimeTest, a_step_of_the_clock_does_not_change_the_age_of_a_file) {
    clocks.running += 7s;
    for (const auto step : {24h, -24h}) {
        clocks.error = step;
        EXPECT_EQ(age(), 7s);
    }
}

TEST_F(SavedTimeTest, a_file_of_an_earlier_boot_is_as_old_as_this_boot) {
    clocks.boot = "second/1";
    clocks.running = 60s;

    EXPECT_EQ(age(), 60s);
}

TEST_F(SavedTimeTest, a_stamp_dates_the_writes_of_the_next_second_and_no_later_ones) {
    const auto stamped = std::filesystem::last_write_time(file);
    clocks.running += 7s;

    std::filesystem::last_write_time(file, stamped + 400ms);
    EXPECT_EQ(age(), 6600ms);
    std::filesystem::last_write_time(file, stamped + stamp_covers);
    EXPECT_EQ(last_written(file).stamp, BootStamp());
}

TEST_F(SavedTimeTest, a_malformed_attribute_is_no_stamp) {
    const auto modified = std::to_string(last_written(file).day_ms);
    for (const auto& value : {std::string(),
                              modified,
                              modified + " ",
                              modified + " 99999999999999999999@first",
                              std::string("-9223372036854775808 1@first"),
                              std::string(200, '1')}) {
        ASSERT_EQ(::setxattr(file.c_str(), "user.roster.written", value.data(), value.size(), 0),
                  0);
        EXPECT_EQ(last_written(file).stamp, BootStamp()) << value;
    }
}

TEST_F(SavedTimeTest, a_file_that_somebody_else_has_changed_is_aged_by_the_time_of_day) {
    std::filesystem::last_write_time(file, std::filesystem::last_write_time(file) - 1h);

    const auto written = last_written(file);

    EXPECT_EQ(written.stamp, BootStamp());
    EXPECT_EQ(written.age_at({written.day_ms + 3000, boot_stamp(clocks)}), 3s);
    EXPECT_EQ(written.age_at({written.day_ms - 3000, boot_stamp(clocks)}), 0s);
}

}  // namespace
}  // namespace agent::host
