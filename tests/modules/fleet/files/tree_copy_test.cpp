#include "modules/fleet/files/tree_copy.hpp"

#include "tests/modules/fleet/files/on_disk.hpp"

#include <gtest/gtest.h>

#include <sys/stat.h>

namespace agent::files {
namespace {

TEST(FilesTreeCopy, keeps_modes_and_links_and_leaves_pipes_out) {
    const RealPaths paths;
    const auto copy = paths.root / "copy";
    const std::string large(200'000, 'x');
    write_text(paths.etc / "site/a", large);
    permissions(paths.etc / "site", std::filesystem::perms(0750));
    std::filesystem::create_symlink("../nowhere", paths.etc / "link");
    ASSERT_EQ(::mkfifo((paths.etc / "pipe").c_str(), 0600), 0);

    copy_tree(paths.etc, copy);

    EXPECT_TRUE(read_text(copy / "site/a") == large);
    EXPECT_EQ(status(copy / "site").permissions(), std::filesystem::perms(0750));
    EXPECT_EQ(read_symlink(copy / "link"), "../nowhere");
    EXPECT_FALSE(exists(copy / "pipe"));
    EXPECT_THROW(copy_tree(paths.etc, copy), std::system_error);
}

}  // namespace
}  // namespace agent::files
