#include "agent/base/host/reload_command.hpp"

#include <gtest/gtest.h>

namespace {

using agent::host::find_reloaded_program;
using agent::host::ReloadedProgram;

std::optional<ReloadedProgram> reloaded_by(const std::string& line) {
    return find_reloaded_program({"/bin/sh", "-c", line});
}

TEST(ReloadedProgram, systemctl_names_a_service) {
    const ReloadedProgram nginx{.name = "nginx", .is_service = true};
    EXPECT_EQ(find_reloaded_program({"/usr/bin/systemctl", "reload", "nginx"}), nginx);
    EXPECT_EQ(reloaded_by("nginx -t && systemctl reload-or-restart nginx.service"), nginx);
    EXPECT_EQ(reloaded_by("a || b; sudo -n systemctl reload nginx;\n"), nginx);
}

TEST(ReloadedProgram, systemctl_may_follow_a_wrapper_or_options_of_the_shell) {
    const ReloadedProgram nginx{.name = "nginx", .is_service = true};
    for (const std::string start : {"/usr/bin/env LANG=C",
                                    "LANG=C",
                                    "timeout -k 5 20s",
                                    "sudo -n -u root nice -n 5",
                                    "nginx -t && \\\n"})
        EXPECT_EQ(reloaded_by(start + " systemctl reload nginx"), nginx) << start;
    EXPECT_EQ(find_reloaded_program({"bash", "-ec", "nginx -t; systemctl reload nginx"}), nginx);
    EXPECT_EQ(find_reloaded_program({"dash", "-e", "-c", "systemctl reload nginx"}), nginx);
}

TEST(ReloadedProgram, nginx_names_itself_and_its_configuration) {
    EXPECT_EQ(reloaded_by("exec nginx -s reload"), ReloadedProgram{"nginx"});
    EXPECT_EQ(find_reloaded_program({"/usr/sbin/angie", "-c", "/a.conf", "-s", "reload"}),
              (ReloadedProgram{.name = "angie", .config = "/a.conf"}));
}

TEST(ReloadedProgram, none_if_the_reload_may_start_no_worker_on_this_host) {
    for (const auto* line : {"",
                             "sudo",
                             "systemctl reload postgresql",
                             "systemctl start nginx",
                             "systemctl --user reload nginx",
                             "nginx -s reopen",
                             "nginx -s",
                             "nginx -s reload || true",
                             "nginx -s reload &",
                             "cmp a b || nginx -s reload",
                             "cmp a b && exit 0; nginx -s reload",
                             "cmp a b && exit; nginx -s reload",
                             "if cmp a b; then exit $?; fi; nginx -s reload",
                             "nginx -s reload >/dev/null||true",
                             "cmp a b || (nginx -t; nginx -s reload >/dev/null)",
                             "ssh edge 'nginx -t; nginx -s reload 2>&1'",
                             "ssh edge 'nginx -t; systemctl reload nginx.service' 2>&1",
                             "docker exec web nginx -s reload",
                             "ssh edge systemctl reload nginx",
                             "ssh edge 'nginx -t && nginx -s reload'",
                             "ssh edge 'nginx -t && systemctl reload nginx.service'",
                             "ssh edge \"nginx -t; nginx -s reload -c /a.conf\"",
                             "timeout 20 ssh 10.0.0.1 systemctl reload nginx",
                             "docker exec web \\\n nginx -s reload",
                             "cmp a b ||\n nginx -s reload",
                             "kill -HUP $(cat /run/nginx.pid)"})
        EXPECT_FALSE(reloaded_by(line)) << line;
    EXPECT_FALSE(find_reloaded_program({"ssh", "edge", "nginx -t; nginx -s reload"}));
    EXPECT_FALSE(find_reloaded_program({}));
}

TEST(ReloadedProgram, redirections_do_not_count) {
    for (const std::string end : {" 2>&1", ">/dev/null", " >> \"/a.log\" 2>&1", " &>/dev/null"}) {
        EXPECT_EQ(reloaded_by("nginx -s reload" + end), ReloadedProgram{"nginx"}) << end;
        EXPECT_TRUE(reloaded_by("systemctl reload nginx" + end)) << end;
    }
}

TEST(ReloadedProgram, may_follow_an_exit_that_fails) {
    for (const std::string start : {"nginx -t || exit;", "nginx -t || { echo no; exit 1; };"})
        EXPECT_EQ(reloaded_by(start + " nginx -s reload"), ReloadedProgram{"nginx"}) << start;
}

}  // namespace
