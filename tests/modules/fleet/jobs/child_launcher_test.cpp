#include "modules/fleet/jobs/child_launcher.hpp"

#include "tests/support/run_until.hpp"
#include "tests/support/temporary_directory.hpp"

#include <gtest/gtest.h>

#include <fstream>
#include <pwd.h>
#include <unistd.h>

namespace agent::jobs {
namespace {

class ChildLauncherTest : public testing::Test {
protected:
    RunStatus run_script(const std::string& script, const std::string& timeout = "10m") {
        std::ofstream(config) << "[[command]]\nname = 'x'\ntimeout = '" << timeout
                              << "'\nrun = ['/bin/sh', '-c', '''" << script << "''']";
        return run_again();
    }
    RunStatus run_as(const std::string& user) {
        std::ofstream(config) << "[[command]]\nname = 'x'\nuser = '" << user
                              << "'\nrun = ['/bin/sh', '-c', 'echo $(id -u) $ROSTER_JOB']";
        return run_again();
    }
    RunStatus run_again() {
        return coord::run_task(io,
                               run_to_end(io, launcher, {.id = "job-7", .command = "x", .job = 7}));
    }

    coord::TemporaryDirectory folder;
    std::filesystem::path config = folder / "roster.toml";
    boost::asio::io_context io;
    coord::ThreadPool disk{1};
    ChildLauncher launcher{io, {host::linux_clocks(), host::linux_programs(), disk, config, [] {
                                    return "127.0.0.1:9";
                                }}};
};

TEST_F(ChildLauncherTest, reports_both_outputs_and_the_exit_code) {
    const auto status = run_script("echo $ROSTER_PROGRESS; echo $ROSTER_HTTP_ADDR >&2; exit 3");

    EXPECT_EQ(status.output, "job/7\n127.0.0.1:9\n");
    EXPECT_EQ(status.exit_code, 3U);
}

TEST_F(ChildLauncherTest, endless_output_ends_with_the_timeout) {
    const auto status = run_script("exec yes", "300ms");

    EXPECT_EQ(status.state, RunState::ended);
    EXPECT_FALSE(status.exit_code);
    EXPECT_LE(status.output.size(), output_bytes_max);
}

TEST_F(ChildLauncherTest, a_daemon_can_write_its_output_after_the_command_has_ended) {
    const auto in_folder = "cd " + config.parent_path().string() + "; ";
    const auto await_file = [](const std::string& name) {
        return "timeout 30 sh -c \"until [ -e " + name + " ]; do sleep 0.01; done\"";
    };
    const auto daemon = "(" + await_file("go") + " && seq 100000 && touch alive) &";
    ASSERT_EQ(run_script(in_folder + daemon).exit_code, 0U);

    EXPECT_EQ(run_script(in_folder + "touch go; " + await_file("alive")).exit_code, 0U);
}

TEST_F(ChildLauncherTest, a_file_that_others_can_write_allows_nothing) {
    ASSERT_EQ(run_script("true").exit_code, 0U);

    std::filesystem::permissions(
        config, std::filesystem::perms::others_write, std::filesystem::perm_options::add);

    EXPECT_EQ(run_again().state, RunState::refused);
}

TEST_F(ChildLauncherTest, a_command_runs_as_its_user_or_not_at_all) {
    const auto own = std::to_string(::geteuid());
    EXPECT_EQ(run_as(own).output, own + " 7\n");
    EXPECT_EQ(run_as("no-such-user").state, RunState::refused);

    if (::geteuid() == 0)
        EXPECT_EQ(run_as("nobody").output, std::to_string(::getpwnam("nobody")->pw_uid) + " 7\n");
    else
        EXPECT_EQ(run_as("root").state, RunState::refused);
}

}  // namespace
}  // namespace agent::jobs
