#include "agent/base/host/program_rights.hpp"

#include "tests/support/temporary_directory.hpp"

#include <gtest/gtest.h>

#include <filesystem>
#include <fstream>
#include <string>
#include <sys/statvfs.h>
#include <unistd.h>

namespace {

std::string write(const std::filesystem::path& path, const std::string& text) {
    std::ofstream(path) << text;
    return path.string();
}

TEST(ProgramRights, a_call_of_sudo_is_found_in_the_words_and_in_a_script) {
    const coord::TemporaryDirectory directory;
    const auto script = write(directory / "deploy", "#!/bin/sh\nmake\nsudo -n reboot\n");

    EXPECT_EQ(agent::host::find_limited_command({"sh", "-c", "make && /usr/bin/sudo true"}),
              "sudo");
    EXPECT_EQ(agent::host::find_limited_command({"env", "A=1", "sh", script}), "sudo");
}

TEST(ProgramRights, other_mentions_of_sudo_are_no_calls) {
    const coord::TemporaryDirectory directory;
    const auto script = write(directory / "deploy", "#!/bin/sh\n# Needs no sudo.\nmake\n");
    const auto text = write(directory / "notes", "Use sudo here.\n");

    EXPECT_EQ(agent::host::find_limited_command({script, text, "/etc/sudoers", "sudo.conf", "/no"}),
              "");
}

TEST(ProgramRights, a_set_user_id_file_of_another_user_runs_as_that_user) {
    const coord::TemporaryDirectory directory;
    struct ::statvfs mount {};
    ::statvfs(directory.path().c_str(), &mount);
    if (::geteuid() != 0) GTEST_SKIP() << "needs root";
    if ((mount.f_flag & ST_NOSUID) != 0) GTEST_SKIP() << "needs set-user-ID programs in /tmp";
    const auto make = [&](const std::string& name, const std::string& text, ::uid_t owner) {
        const auto path = write(directory / name, text);
        EXPECT_EQ(::chown(path.c_str(), owner, owner), 0);
        std::filesystem::permissions(path, std::filesystem::perms{04755});
        return path;
    };

    EXPECT_TRUE(agent::host::runs_as_other_user(make("other",
                                                     "\x7f"
                                                     "ELF",
                                                     65534)));
    EXPECT_FALSE(agent::host::runs_as_other_user(make("own",
                                                      "\x7f"
                                                      "ELF",
                                                      0)));
    EXPECT_FALSE(agent::host::runs_as_other_user(make("script", "#!/bin/sh\n", 65534)));
    EXPECT_FALSE(agent::host::runs_as_other_user("/nowhere"));
}

}  // namespace
