#include "agent/base/host/data_dir.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <fstream>
#include <iterator>
#include <sched.h>
#include <stdexcept>
#include <string>
#include <sys/mount.h>
#include <sys/wait.h>
#include <unistd.h>

namespace agent::host {
namespace {

using testing::HasSubstr;

namespace fs = std::filesystem;

class DataDirTest : public testing::Test {
protected:
    DataDirTest() {
        std::string name = testing::TempDir() + "roster-XXXXXX";
        root_ = ::mkdtemp(name.data());
    }
    ~DataDirTest() override { fs::remove_all(root_); }

    [[nodiscard]] fs::path path() const { return root_ / "data"; }

    coord::SessionIdentity session_{coord::SessionId{-0x7edcba9876543210}, {'\0', '\xff', 'p'}};

private:
    fs::path root_;
};

TEST_F(DataDirTest, is_made_for_its_owner_alone) {
    const DataDir directory(path());

    EXPECT_EQ(fs::status(path()).permissions(), fs::perms::owner_all);
}

TEST_F(DataDirTest, that_others_can_write_is_refused) {
    fs::create_directory(path());
    for (const auto perms : {fs::perms::group_write, fs::perms::others_write}) {
        fs::permissions(path(), fs::perms::owner_all | perms);
        try {
            const DataDir directory(path());
            FAIL() << "others can write there";
        } catch (const std::runtime_error& error) {
            EXPECT_THAT(error.what(), HasSubstr("`chmod go-w " + path().string() + "`"));
        }
    }
    fs::permissions(path(), fs::perms::owner_all | fs::perms::group_read);
    EXPECT_NO_THROW(const DataDir directory(path()));
}

TEST_F(DataDirTest, of_another_user_is_refused) {
    fs::create_directory(path());
    if (::chown(path().c_str(), 12345, 12345) != 0) GTEST_SKIP() << "needs root";

    try {
        const DataDir directory(path());
        FAIL() << "it is not ours";
    } catch (const std::runtime_error& error) {
        EXPECT_THAT(error.what(), HasSubstr("12345"));
    }
}

TEST_F(DataDirTest, is_refused_to_a_second_process_with_the_pid_of_the_first) {
    const DataDir first(path());

    try {
        const DataDir second(path());
        FAIL() << "the second agent opened the directory";
    } catch (const std::runtime_error& error) {
        EXPECT_THAT(error.what(), HasSubstr(path().string()));
        EXPECT_THAT(error.what(), HasSubstr(std::to_string(::getpid())));
    }
}

TEST_F(DataDirTest, is_free_again_when_its_holder_is_gone) {
    { const DataDir first(path()); }

    EXPECT_NO_THROW(const DataDir second(path()));
}

TEST_F(DataDirTest, keeps_the_id_of_the_node) {
    std::string made;
    {
        DataDir directory(path());
        made = directory.node_id();
    }

    DataDir again(path());
    EXPECT_EQ(again.node_id(), made);
    EXPECT_EQ(made.size(), 36U);
    EXPECT_TRUE(again.forget_node_id());
    EXPECT_FALSE(again.forget_node_id());
    EXPECT_NE(again.node_id(), made);
}

TEST_F(DataDirTest, keeps_the_session_of_the_same_ensemble) {
    DataDir directory(path());
    directory.save_session("zk1:2181,zk2:2181/chroot", session_);

    const auto loaded = directory.load_session("zk1:2181,zk2:2181/chroot");

    ASSERT_TRUE(loaded);
    EXPECT_EQ(loaded->id, session_.id);
    EXPECT_EQ(loaded->password, session_.password);
    EXPECT_FALSE(directory.load_session("elsewhere:2181"));
}

// The bytes are those that 234c154 has written.
TEST_F(DataDirTest, the_session_outlives_an_upgrade_and_the_way_back) {
    DataDir directory(path());
    const auto file = path() / "session";
    std::ofstream(file) << "embedded 2ca2a79a3e6b0000 f96248f7999066a38972a17f877cadb7\n";

    EXPECT_FALSE(directory.load_session("host1@zk1:2181"));
    const auto session = directory.load_session("host1@embedded");
    ASSERT_TRUE(session);
    EXPECT_TRUE(directory.was_with_first_release());
    EXPECT_EQ(static_cast<std::int64_t>(session->id), 0x2ca2a79a3e6b0000);
    directory.save_session("host1@embedded", *session);

    std::string words;
    std::ifstream written(file);
    std::getline(written, words);
    EXPECT_TRUE(words.starts_with("embedded 2ca2a79a3e6b0000 f96248f7999066a38972a17f877cadb7 "));
    EXPECT_TRUE(directory.load_session("host1@embedded"));
    EXPECT_FALSE(directory.was_with_first_release());
    EXPECT_FALSE(directory.load_session("host2@embedded"));
}

TEST_F(DataDirTest, leaves_the_session_to_the_directory_that_it_was_copied_from) {
    DataDir original(path());
    original.save_session("zk1:2181", session_);
    const auto elsewhere = path().string() + "-copy";
    fs::copy(path(), elsewhere);

    EXPECT_FALSE(DataDir(elsewhere).load_session("zk1:2181"));
    EXPECT_TRUE(original.load_session("zk1:2181"));
}

TEST_F(DataDirTest, has_no_session_at_first_nor_from_a_damaged_file) {
    DataDir directory(path());
    EXPECT_FALSE(directory.load_session("zk1:2181"));

    for (const auto* line : {"zk1:2181", "zk1:2181 12ab", "zk1:2181 12ab zz", "\xff\xfe"}) {
        std::ofstream(path() / "session") << line << "\n";
        EXPECT_FALSE(directory.load_session("zk1:2181")) << line;
    }
}

TEST_F(DataDirTest, forgets_the_session_when_told) {
    DataDir directory(path());
    directory.save_session("zk1:2181", session_);
    directory.forget_session();

    EXPECT_FALSE(directory.load_session("zk1:2181"));
}

TEST_F(DataDirTest, says_which_directory_cannot_be_made) {
    std::ofstream(path()) << "a file";

    EXPECT_THROW(const DataDir directory(path() / "below"), std::runtime_error);
}

void write_into(const std::filesystem::path& directory, const std::string& text) {
    std::filesystem::create_directories(directory);
    coord::replace_file(directory / "file", text);
}

std::string read_from(const std::filesystem::path& directory) {
    std::ifstream in(directory / "file");
    return {std::istreambuf_iterator<char>(in), {}};
}

TEST_F(DataDirTest, a_directory_is_replaced_and_the_old_one_kept) {
    write_into(path() / "a", "old");
    write_into(path() / "a.new", "new");

    agent::host::replace_directory(path() / "a.new", path() / "a");

    EXPECT_EQ(read_from(path() / "a"), "new");
    EXPECT_EQ(read_from(path() / "a.replaced"), "old");
}

TEST_F(DataDirTest, a_replacement_that_a_crash_has_interrupted_is_finished) {
    write_into(path() / "a.replaced", "old");
    write_into(path() / "a.ready", "new");

    agent::host::finish_replacement(path() / "a");
    agent::host::finish_replacement(path() / "a");

    EXPECT_EQ(read_from(path() / "a"), "new");
    EXPECT_EQ(read_from(path() / "a.replaced"), "old");
    EXPECT_FALSE(std::filesystem::exists(path() / "a.ready"));
}

// As in a container whose image has the directory. Such a file system refuses to exchange it.
int replace_on_overlay(const std::filesystem::path& place) {
    const auto whole = place / "whole";
    const bool is_mounted = ::unshare(CLONE_NEWNS) == 0 &&
                            ::mount("none", "/", nullptr, MS_REC | MS_PRIVATE, nullptr) == 0 &&
                            ::mount("tmpfs", place.c_str(), "tmpfs", 0, nullptr) == 0;
    if (!is_mounted) return 2;
    write_into(place / "lower" / "a", "old");
    for (const auto* name : {"upper", "work", "whole"})
        std::filesystem::create_directory(place / name);
    const auto layers = "lowerdir=" + (place / "lower").string() +
                        ",upperdir=" + (place / "upper").string() +
                        ",workdir=" + (place / "work").string();
    if (::mount("overlay", whole.c_str(), "overlay", 0, layers.c_str()) != 0) return 2;
    write_into(whole / "a.new", "new");
    agent::host::replace_directory(whole / "a.new", whole / "a");
    return read_from(whole / "a") == "new" && read_from(whole / "a.replaced") == "old" ? 0 : 1;
}

TEST_F(DataDirTest, a_directory_is_replaced_where_the_file_system_cannot_exchange_two) {
    std::filesystem::create_directories(path());
    const ::pid_t child = ::fork();
    if (child == 0) ::_exit(replace_on_overlay(path()));
    int end = 0;
    ::waitpid(child, &end, 0);

    if (WEXITSTATUS(end) == 2)
        GTEST_SKIP() << (::geteuid() != 0 ? "needs root" : "needs overlayfs");
    EXPECT_EQ(end, 0);
}

TEST(EphemeralDirectory, goes_with_all_that_is_in_it) {
    fs::path path;
    {
        const EphemeralDirectory directory;
        path = directory.path();
        coord::replace_file(path / "file", "content");
        EXPECT_TRUE(fs::exists(path / "file"));
    }
    EXPECT_FALSE(fs::exists(path));
}

}  // namespace
}  // namespace agent::host
