#include "agent/discovery/nss/name_link_folder.hpp"

#include "tests/support/temporary_directory.hpp"

#include <gtest/gtest.h>

#include <algorithm>
#include <fstream>
#include <sys/stat.h>

namespace agent::nss {
namespace {

namespace fs = std::filesystem;

class NameLinkFolderTest : public testing::Test {
protected:
    const coord::TemporaryDirectory run_;
    const fs::path path_ = run_ / "roster/names";
    NameLinkFolder folder_{path_};
};

TEST_F(NameLinkFolderTest, makes_a_folder_that_all_can_read) {
    const auto umask = ::umask(0077);
    const auto failure = folder_.put("web", "1 10.0.0.1");
    ::umask(umask);

    EXPECT_EQ(failure, "");
    for (const auto& made : {path_, path_.parent_path()})
        EXPECT_EQ(fs::status(made).permissions(), fs::perms(0755)) << made;
}

TEST_F(NameLinkFolderTest, replaces_a_link_and_removes_it) {
    folder_.put("web", "1 10.0.0.1");
    folder_.put("web", "2 10.0.0.2");

    EXPECT_EQ(fs::read_symlink(path_ / "web"), "2 10.0.0.2");
    EXPECT_EQ(folder_.list(), std::vector<std::string>{"web"});

    EXPECT_EQ(folder_.remove("web"), "");
    EXPECT_EQ(folder_.remove("web"), "") << "it is gone already";
    EXPECT_TRUE(folder_.list().empty());
}

TEST_F(NameLinkFolderTest, goes_on_after_an_agent_that_was_killed) {
    folder_.put("web", "1 10.0.0.1");
    fs::create_symlink("1 10.0.", path_ / ".new");

    EXPECT_EQ(folder_.put("web", "2 10.0.0.2"), "");
    EXPECT_EQ(folder_.list(), std::vector<std::string>{"web"});
}

TEST_F(NameLinkFolderTest, belongs_to_one_agent_at_a_time) {
    NameLinkFolder other(path_);
    folder_.put("web", "1 10.0.0.1");

    EXPECT_NE(other.put("web", "2 10.0.0.2"), "");
    folder_.close();
    EXPECT_EQ(other.put("web", "2 10.0.0.2"), "");
}

TEST_F(NameLinkFolderTest, is_made_again_if_somebody_removes_it) {
    folder_.put("web", "1 10.0.0.1");
    fs::remove_all(path_);

    folder_.put("web", "2 10.0.0.2");

    EXPECT_EQ(folder_.put("web", "3 10.0.0.3"), "");
    EXPECT_EQ(fs::read_symlink(path_ / "web"), "3 10.0.0.3");
}

TEST_F(NameLinkFolderTest, a_link_that_cannot_be_replaced_is_removed) {
    folder_.put("web", "1 10.0.0.1");

    EXPECT_NE(folder_.put("web", std::string(10'000, '1')), "") << "longer than a path can be";

    EXPECT_TRUE(folder_.list().empty());
}

TEST_F(NameLinkFolderTest, does_not_follow_a_link_to_elsewhere) {
    fs::create_directories(run_ / "elsewhere");
    fs::create_directories(path_.parent_path());
    fs::create_directory_symlink(run_ / "elsewhere", path_);

    EXPECT_NE(folder_.put("web", "1 10.0.0.1"), "");

    EXPECT_TRUE(fs::is_empty(run_ / "elsewhere"));
}

}  // namespace
}  // namespace agent::nss
