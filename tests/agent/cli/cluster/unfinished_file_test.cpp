#include "agent/cli/cluster/unfinished_file.hpp"

#include "tests/support/temporary_directory.hpp"

#include <gtest/gtest.h>

#include <filesystem>
#include <fstream>
#include <stdexcept>

namespace agent::cli {
namespace {

struct UnfinishedFileTest : testing::Test {
    const coord::TemporaryDirectory directory;
    const std::filesystem::path target = directory / "saved";
    const std::filesystem::path path = directory / "saved.unfinished";
};

TEST_F(UnfinishedFileTest, is_removed_unless_it_is_kept) {
    UnfinishedFile{path}.out() << "half";

    EXPECT_FALSE(std::filesystem::exists(path));
}

TEST_F(UnfinishedFileTest, replaces_what_a_killed_command_has_left) {
    std::ofstream(path) << "much longer";
    UnfinishedFile file(path);
    file.out() << "whole";

    file.keep_as(target);

    EXPECT_EQ(std::filesystem::file_size(target), 5U);
}

TEST_F(UnfinishedFileTest, belongs_to_one_command_until_that_has_kept_it) {
    UnfinishedFile first(path);
    EXPECT_THROW(UnfinishedFile{path}, std::runtime_error);

    first.keep_as(target);

    EXPECT_NO_THROW(UnfinishedFile{path});
}

}  // namespace
}  // namespace agent::cli
