#include "modules/fleet/commands/id_format.hpp"

#include <gtest/gtest.h>

namespace agent::cli::fleet {
namespace {

std::string formatted(std::string_view format, std::int64_t id) {
    return format_id(parse_id_format(format).value(), id);
}

TEST(IdFormat, is_that_of_printf) {
    EXPECT_EQ(formatted("%d", 7), "7");
    EXPECT_EQ(formatted("type1-job-%05d", 7), "type1-job-00007");
    EXPECT_EQ(formatted("%3d%%", 7), "  7%");
    EXPECT_EQ(formatted("%02d.txt", 123), "123.txt");
}

TEST(IdFormat, has_one_number) {
    for (const auto* format : {"", "job", "%", "%s", "%5", "%d%d", "%-5d", "%ld"})
        EXPECT_FALSE(parse_id_format(format)) << format;
}

}  // namespace
}  // namespace agent::cli::fleet
