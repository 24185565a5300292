#include "modules/fleet/files/manifest.hpp"

#include "tests/modules/fleet/files/on_disk.hpp"

#include <gtest/gtest.h>

#include <sys/stat.h>

namespace agent::files {
namespace {

TEST(FilesManifest, finds_what_is_changed_missing_or_added_without_opening_a_pipe) {
    const coord::TemporaryDirectory folder;
    const auto digest = digest_of("text");
    const Manifest manifest{
        .digests = {
            {"d/same", digest}, {"changed", digest}, {"missing", digest}, {"link", digest}}};
    write_text(folder / "d/same", "text");
    write_text(folder / "changed", "other");
    write_text(folder / "added", "text");
    std::filesystem::create_symlink("d/same", folder / "link");
    ASSERT_EQ(::mkfifo((folder / "pipe").c_str(), 0600), 0);

    std::map<std::string, bool> found;
    for (const auto& [name, is_file] : compare(manifest, folder.path())) found[name] = is_file;

    const std::map<std::string, bool> expected{
        {"added", true}, {"changed", true}, {"link", false}, {"missing", false}, {"pipe", false}};
    EXPECT_EQ(found, expected);
}

TEST(FilesManifest, is_read_as_it_was_written) {
    const coord::TemporaryDirectory folder;
    const Manifest manifest{{1, "a"}, {{"a", "/a"}}, {{"a", "b"}}};
    write_text(folder / "m", encode(manifest));

    EXPECT_EQ(read_manifest(folder / "m"), manifest);
    EXPECT_FALSE(read_manifest(folder / "missing"));
}

}  // namespace
}  // namespace agent::files
