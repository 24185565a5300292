#include "agent/cli/services/stop_limit.hpp"

#include <gtest/gtest.h>

namespace agent::cli {
namespace {

TEST(StopLimit, finds_the_unit_of_a_control_group) {
    const auto unit = [](std::string_view group) {
        const auto found = unit_of_group(group);
        return found.name + (found.is_of_user ? " of a user" : "");
    };
    EXPECT_EQ(unit("/system.slice/nginx.service"), "nginx.service");
    EXPECT_EQ(unit("/system.slice/system-web.slice/web@1.service/.control"), "web@1.service");
    EXPECT_EQ(unit("/user.slice/user-1000.slice/user@1000.service/app.slice/web.service"),
              "web.service of a user");
    EXPECT_EQ(unit("/user.slice/user-1000.slice/session-3.scope"), "");
}

TEST(StopLimit, leaves_a_margin_that_grows_with_the_timeout) {
    using std::chrono_literals::operator""ms;
    using std::chrono_literals::operator""s;
    EXPECT_EQ(without_margin(1s), 500ms);
    EXPECT_EQ(without_margin(3s), 2s);
    EXPECT_EQ(without_margin(5s), 4s);
    EXPECT_EQ(without_margin(15s), 12s);
    EXPECT_EQ(without_margin(90s), 85s);
}

TEST(StopLimit, outside_of_systemd_there_is_none) { EXPECT_EQ(find_stop_limit(), std::nullopt); }

}  // namespace
}  // namespace agent::cli
