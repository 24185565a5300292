#include "coord/raft/snapshot_store.hpp"

#include "coord/raft/crc32c.hpp"
#include "coord/raft/little_endian.hpp"
#include "tests/support/temporary_directory.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <stdexcept>
#include <string>
#include <vector>

namespace coord {
namespace {

namespace fs = std::filesystem;
using testing::ElementsAre;
using testing::HasSubstr;
using testing::Not;

SnapshotMetadata metadata_of(std::uint64_t index) {
    return {Index{index}, Term{3}, Index{1}, "configuration"};
}

void write_snapshot(const fs::path& directory,
                    std::uint64_t index,
                    std::vector<std::string> chunks) {
    SnapshotFileWriter writer(directory, metadata_of(index));
    for (const auto& chunk : chunks) writer.write(chunk);
    writer.finish();
}

std::vector<std::string> read_all(SnapshotFileReader& reader) {
    std::vector<std::string> chunks;
    for (std::string chunk; reader.next(chunk);) chunks.push_back(chunk);
    return chunks;
}

TEST(SnapshotStore, a_new_directory_has_no_snapshot) {
    const TemporaryDirectory directory;

    EXPECT_FALSE(open_newest_snapshot(directory / "snapshots"));
    EXPECT_TRUE(fs::is_directory(directory / "snapshots"));
}

TEST(SnapshotStore, the_newest_is_read_in_chunks) {
    const TemporaryDirectory directory;
    write_snapshot(directory.path(), 9, {"old"});
    write_snapshot(directory.path(), 100, {"one", "", std::string(100'000, 'x')});

    auto reader = open_newest_snapshot(directory.path()).value();

    EXPECT_EQ(reader.metadata().index, Index{100});
    EXPECT_EQ(reader.metadata().term, Term{3});
    EXPECT_EQ(reader.metadata().configuration_index, Index{1});
    EXPECT_EQ(reader.metadata().configuration, "configuration");
    EXPECT_THAT(read_all(reader), ElementsAre("one", std::string(100'000, 'x')));
}

TEST(SnapshotStore, the_newest_two_are_kept) {
    const TemporaryDirectory directory;
    for (const auto index : {1U, 2U, 3U, 10U}) write_snapshot(directory.path(), index, {"x"});

    std::vector<std::string> names;
    for (const auto& file : fs::directory_iterator(directory.path())) {
        names.push_back(file.path().filename().string());
    }
    EXPECT_THAT(names,
                testing::UnorderedElementsAre("00000000000000000003.snapshot",
                                              "00000000000000000010.snapshot"));
}

TEST(SnapshotStore, a_large_one_that_is_removed_stays_whole_for_its_reader_and_its_other_name) {
    const TemporaryDirectory directory;
    const TemporaryDirectory backups;
    const std::string large(std::size_t{9} << 20U, 'x');
    for (const auto index : {1U, 2U}) write_snapshot(directory.path(), index, {large});
    SnapshotFileReader reader(snapshot_path(directory.path(), Index{1}));
    fs::create_hard_link(snapshot_path(directory.path(), Index{2}), backups / "linked");

    write_snapshot(directory.path(), 3, {large});
    for (const auto index : {4U, 5U}) write_snapshot(directory.path(), index, {"x"});

    SnapshotFileReader linked(backups / "linked");
    EXPECT_TRUE(read_all(reader) == std::vector{large});
    EXPECT_TRUE(read_all(linked) == std::vector{large});
    EXPECT_EQ(std::distance(fs::directory_iterator(directory.path()), {}), 2);
}

TEST(SnapshotStore, an_unfinished_one_is_removed) {
    const TemporaryDirectory directory;
    write_snapshot(directory.path(), 1, {"x"});
    {
        SnapshotFileWriter writer(directory.path(), metadata_of(2));
        writer.write("half");
    }
    auto reader = open_newest_snapshot(directory.path()).value();

    EXPECT_EQ(reader.metadata().index, Index{1});
    EXPECT_FALSE(fs::exists(directory / "unfinished"));
}

TEST(SnapshotStore, any_flipped_bit_is_detected) {
    const TemporaryDirectory directory;
    write_snapshot(directory.path(), 1, {"first chunk", "second chunk"});
    const auto path = directory / "00000000000000000001.snapshot";
    const auto whole = File(path, File::Mode::read).read(0, 1000);
    for (std::size_t at = 0; at < whole.size(); ++at) {
        auto damaged = whole;
        damaged[at] = static_cast<char>(damaged[at] ^ 1);
        File(path, File::Mode::update).write_at(0, damaged);
        try {
            auto reader = open_newest_snapshot(directory.path()).value();
            read_all(reader);
            FAIL() << at;
        } catch (const std::runtime_error& error) {
            EXPECT_THAT(error.what(), HasSubstr(path.string()));
        }
    }
}

TEST(SnapshotStore, a_truncated_file_is_detected) {
    const TemporaryDirectory directory;
    write_snapshot(directory.path(), 1, {"first chunk", "second chunk"});
    const auto path = directory / "00000000000000000001.snapshot";
    for (auto size = fs::file_size(path); size-- > 0;) {
        fs::resize_file(path, size);
        EXPECT_THROW(
            {
                auto reader = open_newest_snapshot(directory.path()).value();
                read_all(reader);
            },
            std::runtime_error)
            << size;
    }
}

TEST(SnapshotStore, a_cancelled_one_frees_its_disk_space) {
    const TemporaryDirectory directory;
    {
        SnapshotFileWriter writer(directory.path(), metadata_of(5));
        writer.write(std::string(100'000, 'x'));
    }

    EXPECT_TRUE(fs::is_empty(directory.path()));
}

TEST(SnapshotStore, a_newer_format_is_not_reported_as_damage) {
    const TemporaryDirectory directory;
    write_snapshot(directory.path(), 5, {"x"});
    const auto path = fs::directory_iterator(directory.path())->path();
    File file(path, File::Mode::update);
    auto header = file.read(0, 40 + std::string_view("configuration").size());
    header[7] = '2';
    put_number(header, crc32c(header));
    file.write_at(0, header);

    try {
        open_newest_snapshot(directory.path());
        ADD_FAILURE() << "was opened";
    } catch (const std::runtime_error& error) {
        EXPECT_THAT(error.what(), HasSubstr(path.string()));
        EXPECT_THAT(error.what(), Not(HasSubstr("damaged")));
    }
}

}  // namespace
}  // namespace coord
