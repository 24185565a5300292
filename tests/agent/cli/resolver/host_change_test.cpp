#include "agent/cli/resolver/host_change.hpp"

#include "tests/support/temporary_directory.hpp"

#include <gtest/gtest.h>

#include <fstream>
#include <sstream>
#include <sys/stat.h>

namespace {

namespace fs = std::filesystem;

std::string read(const fs::path& path) {
    std::ifstream in(path);
    std::ostringstream text;
    text << in.rdbuf();
    return text.str();
}

class HostChangeTest : public ::testing::Test {
protected:
    HostChangeTest() { std::ofstream(old_) << "old"; }

    coord::TemporaryDirectory root_;
    fs::path old_ = root_ / "old";
    fs::path fresh_ = root_ / "folder/new";
    fs::path link_ = root_ / "link";
    agent::cli::HostChange change_;
};

TEST_F(HostChangeTest, a_new_folder_has_its_mode_whatever_the_umask) {
    for (const ::mode_t mask : {002U, 077U}) {
        const auto before = ::umask(mask);
        EXPECT_TRUE(change_.write(fresh_, "new"));
        ::umask(before);

        EXPECT_EQ(fs::status(fresh_.parent_path()).permissions(), fs::perms{0755});
        fs::remove_all(fresh_.parent_path());
    }
}

TEST_F(HostChangeTest, everything_is_put_back) {
    fs::create_symlink("corp.internal", link_);

    EXPECT_TRUE(change_.write(old_, "one"));
    EXPECT_TRUE(change_.write(old_, "two"));
    EXPECT_TRUE(change_.write(fresh_, "new"));
    EXPECT_TRUE(change_.link(link_, "other.internal"));
    EXPECT_EQ(read(old_) + read(fresh_) + fs::read_symlink(link_).string(), "twonewother.internal");
    change_.undo();

    EXPECT_EQ(read(old_), "old");
    EXPECT_FALSE(fs::exists(fresh_));
    EXPECT_EQ(fs::read_symlink(link_), "corp.internal");
}

TEST_F(HostChangeTest, what_is_so_already_is_no_change) {
    EXPECT_TRUE(change_.link(link_, "x.test"));

    EXPECT_FALSE(change_.write(old_, "old"));
    EXPECT_FALSE(change_.link(link_, "x.test"));
    EXPECT_FALSE(change_.remove(fresh_));
}

TEST_F(HostChangeTest, what_was_removed_comes_back) {
    EXPECT_TRUE(change_.remove(old_));
    EXPECT_FALSE(fs::exists(old_));

    change_.undo();

    EXPECT_EQ(read(old_), "old");
}

TEST_F(HostChangeTest, a_link_to_a_file_stays_and_the_file_keeps_its_rights) {
    fs::permissions(old_, fs::perms(0600));
    fs::create_symlink("old", link_);

    change_.write(link_, "new");

    EXPECT_TRUE(fs::is_symlink(link_));
    EXPECT_EQ(read(old_), "new");
    EXPECT_EQ(fs::status(old_).permissions(), fs::perms(0600));
}

TEST_F(HostChangeTest, a_folder_that_cannot_be_written_is_told) {
    EXPECT_THROW(change_.write("/proc/roster/file", "x"), std::exception);
    change_.undo();
}

}  // namespace
