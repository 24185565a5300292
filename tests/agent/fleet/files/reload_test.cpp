#include "agent/fleet/files/reload.hpp"

#include "tests/agent/fleet/files/on_disk.hpp"
#include "tests/support/run_until.hpp"

#include <gtest/gtest.h>

namespace agent::files {
namespace {

TEST(FilesReload, only_a_reload_of_a_known_program_by_systemctl_is_proven) {
    EXPECT_EQ(find_reloaded_unit({"/usr/bin/systemctl", "reload", "nginx"}), "nginx.service");
    EXPECT_EQ(find_reloaded_unit({"/bin/sh", "-c", "systemctl reload-or-restart haproxy.service"}),
              "haproxy.service");
    EXPECT_EQ(find_reloaded_unit({"systemctl", "reload", "postgresql"}), "");
    EXPECT_EQ(find_reloaded_unit({"systemctl", "start", "nginx"}), "");
    EXPECT_EQ(find_reloaded_unit({}), "");
}

TEST(FilesReload, needs_a_new_process_in_the_unit) {
    const coord::TemporaryDirectory groups;
    const auto list = groups / "system.slice/nginx.service/cgroup.procs";
    boost::asio::io_context io;
    const auto reload_to = [&](const std::string& processes) {
        write_text(list, "10\n11\n");
        const auto script =
            "echo " + processes + " > " + list.string() + " # systemctl reload nginx";
        const config::FilesConfig config{.set = "web",
                                         .reload = {"/bin/sh", "-c", script},
                                         .timeout = processes == "10 11"
                                                        ? std::chrono::milliseconds(300)
                                                        : coord::test_patience};
        return coord::run_task(io, reload(io, config, groups.path()));
    };

    EXPECT_EQ(reload_to("10 12"), "");
    EXPECT_NE(reload_to("10 11"), "");
    EXPECT_NE(reload_to(""), "");
}

}  // namespace
}  // namespace agent::files
