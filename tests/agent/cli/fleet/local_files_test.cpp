#include "agent/cli/fleet/local_files.hpp"

#include "tests/support/temporary_directory.hpp"

#include <gmock/gmock.h>

#include <fstream>
#include <sys/stat.h>

namespace agent::cli {
namespace {

class LocalFiles : public testing::Test {
protected:
    LocalFiles() {
        std::filesystem::create_directories(folder / "site/.git");
        std::ofstream(folder / "a.conf") << "a";
        std::ofstream(folder / "site/run") << "b";
        permissions(folder / "site/run", std::filesystem::perms::owner_all);
    }
    Parsed<files::Files> read(const std::vector<std::string>& paths) {
        return read_local_files(folder.path(), paths);
    }

    coord::TemporaryDirectory folder;
};

TEST_F(LocalFiles, paths_are_names_however_they_are_typed) {
    const files::Files all{{"a.conf", {"a"}}, {"site/", {}}, {"site/run", {"b", true}}};

    EXPECT_EQ(read({"a.conf", "site/"}).value, all);
    EXPECT_EQ(read({"./a.conf", "site", "site//run"}).value, all);
    EXPECT_EQ(read({"."}).value, all);
    EXPECT_EQ(read({folder / "a.conf", folder / "site/"}).value, all);
}

TEST_F(LocalFiles, what_is_no_plain_file_of_the_folder_is_refused_by_name) {
    std::filesystem::create_symlink("../a.conf", folder / "site/link");
    ASSERT_EQ(::mkfifo((folder / "pipe").c_str(), 0600), 0);
    std::ofstream(folder / "large") << std::string(files::version_bytes_max + 1, 'x');

    EXPECT_THAT(read({"site"}).error, testing::HasSubstr("site/link"));
    for (const auto* path : {"../a.conf", "pipe", "large", "missing"})
        EXPECT_THAT(read({path}).error, testing::HasSubstr(path));
}

}  // namespace
}  // namespace agent::cli
