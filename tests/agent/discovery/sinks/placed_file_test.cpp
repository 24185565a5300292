#include "agent/discovery/sinks/placed_file.hpp"

#include "tests/support/temporary_directory.hpp"

#include <gtest/gtest.h>

#include <csignal>
#include <fstream>
#include <sys/resource.h>

namespace {

namespace fs = std::filesystem;

std::size_t count_files(const fs::path& folder) {
    return static_cast<std::size_t>(
        std::distance(fs::directory_iterator(folder), fs::directory_iterator()));
}

TEST(PlacedFile, the_mode_stays_and_nothing_is_left_beside) {
    const coord::TemporaryDirectory folder;
    std::ofstream(folder / "a.conf") << "old";
    fs::permissions(folder / "a.conf", fs::perms(0640));
    agent::sinks::PlacedFile file(folder / "a.conf");

    EXPECT_FALSE(file.stage("new").failed());
    EXPECT_EQ(file.read(), "old");
    EXPECT_FALSE(file.swap().failed());
    EXPECT_FALSE(file.is_approved());
    EXPECT_FALSE(file.approve().failed());

    EXPECT_EQ(file.read(), "new");
    EXPECT_EQ(fs::status(folder / "a.conf").permissions(), fs::perms(0640));
    EXPECT_EQ(count_files(folder.path()), 1U);
}

TEST(PlacedFile, the_last_good_one_survives_several_that_are_not_approved) {
    const coord::TemporaryDirectory folder;
    std::ofstream(folder / "a.conf") << "good";
    agent::sinks::PlacedFile file(folder / "a.conf");
    for (const auto* text : {"bad", "worse"}) {
        EXPECT_FALSE(file.stage(text).failed());
        EXPECT_FALSE(file.swap().failed());
    }

    agent::sinks::PlacedFile after_a_crash(folder / "a.conf");

    EXPECT_FALSE(after_a_crash.is_approved());
    EXPECT_FALSE(after_a_crash.restore().failed());
    EXPECT_EQ(after_a_crash.read(), "good");
    EXPECT_TRUE(after_a_crash.is_approved());
}

TEST(PlacedFile, one_that_was_not_there_becomes_empty_again) {
    const coord::TemporaryDirectory folder;
    agent::sinks::PlacedFile file(folder / "a.conf");
    EXPECT_FALSE(file.stage("new").failed());
    EXPECT_FALSE(file.swap().failed());

    EXPECT_FALSE(file.restore().failed());

    EXPECT_EQ(file.read(), "");
    EXPECT_TRUE(fs::exists(folder / "a.conf"));
}

TEST(PlacedFile, a_link_stays_a_link) {
    const coord::TemporaryDirectory folder;
    std::ofstream(folder / "target") << "old";
    fs::create_symlink("target", folder / "link");
    agent::sinks::PlacedFile file(folder / "link");

    EXPECT_FALSE(file.stage("new").failed());
    EXPECT_FALSE(file.swap().failed());

    EXPECT_TRUE(fs::is_symlink(folder / "link"));
    EXPECT_EQ(agent::sinks::PlacedFile(folder / "target").read(), "new");
}

TEST(PlacedFile, a_disk_that_takes_no_more_leaves_the_old_one) {
    const coord::TemporaryDirectory folder;
    std::ofstream(folder / "a.conf") << "old";
    agent::sinks::PlacedFile file(folder / "a.conf");
    ::rlimit before{};
    ::getrlimit(RLIMIT_FSIZE, &before);
    const ::rlimit small{1000, before.rlim_max};
    std::signal(SIGXFSZ, SIG_IGN);
    ::setrlimit(RLIMIT_FSIZE, &small);

    const auto failure = file.stage(std::string(5000, 'x')).why();
    ::setrlimit(RLIMIT_FSIZE, &before);

    EXPECT_TRUE(failure.ends_with("File too large")) << failure;
    EXPECT_EQ(file.read(), "old");
    EXPECT_EQ(count_files(folder.path()), 1U);
}

TEST(PlacedFile, where_nothing_can_be_written_the_reason_is_told) {
    agent::sinks::PlacedFile file("/proc/nothing/a.conf");

    EXPECT_TRUE(
        file.stage("new").why().starts_with("cannot write /proc/nothing/.a.conf.candidate"));
}

}  // namespace
