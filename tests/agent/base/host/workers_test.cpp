#include "agent/base/host/workers.hpp"

#include "tests/support/temporary_directory.hpp"

#include <gtest/gtest.h>

#include <csignal>
#include <fstream>
#include <sys/wait.h>
#include <unistd.h>

namespace {

TEST(Workers, are_the_children_of_the_program_that_the_pid_file_names) {
    const coord::TemporaryDirectory folder;
    const auto pid_file = folder / "pid";
    const ::pid_t child = ::fork();
    if (child == 0) {
        ::pause();
        ::_exit(0);
    }
    std::ofstream(pid_file) << ::getpid() << "\n";

    const auto found = agent::host::find_workers_by_pid_file(pid_file);

    EXPECT_TRUE(found.is_running);
    EXPECT_FALSE(found.is_hidden);
    EXPECT_EQ(found.program, "agent_test");
    EXPECT_TRUE(found.has(child));
    ASSERT_FALSE(found.all.empty());
    EXPECT_LT(found.all.back().age.value(), std::chrono::minutes(1));
    EXPECT_GE(found.all.back().age.value(), std::chrono::milliseconds(0));
    ::kill(child, SIGKILL);
    ::waitpid(child, nullptr, 0);
}

TEST(Workers, a_master_is_found_by_its_title_and_its_configuration) {
    const coord::TemporaryDirectory folder;
    const auto name = "web" + std::to_string(::getpid());
    std::filesystem::create_symlink("/bin/sh", folder / name);
    const auto start = [&](const std::string& config) {
        const auto title = name + ": master process web -c " + config;
        const auto program = folder / name;
        const ::pid_t child = ::fork();
        if (child == 0)
            ::_exit(::execl(program.c_str(), title.c_str(), "-c", "kill -STOP $$", nullptr));
        ::waitpid(child, nullptr, WUNTRACED);
        return child;
    };

    EXPECT_EQ(agent::host::find_nginx_master(name, ""), std::nullopt);
    const auto first = start("/a");
    EXPECT_EQ(agent::host::find_nginx_master(name, ""), first);
    const auto second = start("/ab");
    EXPECT_EQ(agent::host::find_nginx_master(name, ""), std::nullopt);
    EXPECT_EQ(agent::host::find_nginx_master(name, "/a"), first);
    EXPECT_EQ(agent::host::find_nginx_master(name, "/ab"), second);
    for (const auto child : {first, second}) {
        ::kill(child, SIGKILL);
        ::waitpid(child, nullptr, 0);
    }
}

TEST(Workers, a_program_that_has_ended_has_none) {
    const coord::TemporaryDirectory folder;
    EXPECT_FALSE(agent::host::find_workers_by_pid_file(folder / "none").is_running);
    EXPECT_FALSE(agent::host::find_workers_by_pid_file("").is_running);
    std::ofstream(folder / "pid") << "not a number";
    EXPECT_FALSE(agent::host::find_workers_by_pid_file(folder / "pid").is_running);
}

}  // namespace
