#include "agent/base/host/writers.hpp"

#include "tests/support/temporary_directory.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <filesystem>
#include <fstream>
#include <sys/stat.h>
#include <unistd.h>

namespace {

using testing::HasSubstr;

namespace fs = std::filesystem;

class WritersTest : public testing::Test {
protected:
    void SetUp() override { std::ofstream(file_) << "text"; }

    coord::TemporaryDirectory folder_;
    fs::path file_ = folder_ / "file";
};

TEST_F(WritersTest, a_file_and_its_folders_belong_to_root_or_to_us) {
    EXPECT_FALSE(agent::host::check_writers(file_).failed());
    EXPECT_FALSE(agent::host::check_writers(folder_ / "missing").failed());

    ::chmod(file_.c_str(), 0664);
    EXPECT_THAT(agent::host::check_writers(file_).why(),
                HasSubstr("'chmod go-w " + file_.string() + "'"));

    ::chmod(folder_.path().c_str(), 0777);
    EXPECT_TRUE(agent::host::check_writers(folder_ / "missing").failed());
}

TEST_F(WritersTest, everybody_adds_files_to_a_sticky_folder) {
    ::chmod(folder_.path().c_str(), 01777);
    EXPECT_TRUE(agent::host::check_writers(folder_ / "missing").failed());

    fs::create_directory(folder_ / "ours");
    EXPECT_FALSE(agent::host::check_writers(folder_ / "ours" / "missing").failed());
}

TEST_F(WritersTest, a_link_leads_to_a_file_that_counts_as_well) {
    const coord::TemporaryDirectory other;
    fs::create_symlink(file_, other / "link");
    EXPECT_FALSE(agent::host::check_writers(other / "link").failed());

    ::chmod(folder_.path().c_str(), 0770);
    EXPECT_TRUE(agent::host::check_writers(other / "link").failed());
}

TEST_F(WritersTest, a_file_of_another_user_is_no_file_of_root) {
    if (::geteuid() != 0) GTEST_SKIP() << "needs root";
    EXPECT_EQ(::chown(file_.c_str(), 1, 0), 0);
    EXPECT_TRUE(agent::host::check_writers(file_).failed());
}

}  // namespace
