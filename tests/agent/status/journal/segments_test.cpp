#include "agent/status/journal/segments.hpp"

#include "tests/support/packed_entries.hpp"
#include "tests/support/temporary_directory.hpp"

#include <gtest/gtest.h>

#include <algorithm>
#include <fstream>

namespace agent::journal {
namespace {

namespace fs = std::filesystem;

constexpr std::int64_t day_ms = 86'400'000;

Entry stored(std::uint64_t index, std::int64_t time_ms = 1000) {
    return {.time_ms = time_ms,
            .index = index,
            .origin = index,
            .kind = Subject::instance,
            .service = "web",
            .instance = "web-" + std::to_string(index)};
}

class SegmentsTest : public testing::Test {
protected:
    std::vector<std::uint64_t> read(EntryQuestion question = {}) {
        std::vector<std::uint64_t> indexes;
        for (const auto& one : read_entries(folder_.path(), question).entries)
            indexes.push_back(one.index);
        return indexes;
    }
    std::vector<fs::path> files() {
        std::vector<fs::path> found;
        for (const auto& one : fs::directory_iterator(folder_.path())) found.push_back(one.path());
        std::sort(found.begin(), found.end());
        return found;
    }
    void change(const fs::path& file, std::streamoff at, char octet) {
        std::fstream out(file, std::ios::binary | std::ios::in | std::ios::out);
        out.seekp(at, at < 0 ? std::ios::end : std::ios::beg);
        out.put(octet);
    }
    using Indexes = std::vector<std::uint64_t>;

    coord::TemporaryDirectory folder_;
};

TEST_F(SegmentsTest, are_read_as_they_were_written_over_restarts) {
    {
        Segments segments(folder_.path());
        EXPECT_TRUE(segments.open(10).empty());
        EXPECT_EQ(segments.append(support::packed_entries({stored(1), stored(2)}), 1000), "");
    }
    Segments segments(folder_.path());
    EXPECT_EQ(segments.open(10), (std::vector{stored(1), stored(2)}));
    EXPECT_EQ(segments.append(support::packed_entries({stored(3)}), 1000), "");

    EXPECT_EQ(read(), (Indexes{1, 2, 3}));
    EXPECT_EQ(files().size(), 1U) << "a restart goes on in the same file";
    EXPECT_EQ(segments.since_ms(), 1000);
    EXPECT_EQ(read_entries(folder_.path(), {}).since_ms, 1000);
}

TEST_F(SegmentsTest, answer_by_time_by_anything_else_and_with_the_newest) {
    Segments segments(folder_.path(), {.segment_bytes = 100});
    segments.open(10);
    for (std::uint64_t i = 1; i <= 50; ++i)
        EXPECT_EQ(
            segments.append(
                support::packed_entries({stored(i, static_cast<std::int64_t>(i) * 1000)}), 1000),
            "");

    EXPECT_GT(files().size(), 5U);
    EXPECT_EQ(read({.from_ms = 10'000, .to_ms = 12'000}), (Indexes{10, 11, 12}));
    EXPECT_EQ(read({.limit = 3}), (Indexes{48, 49, 50}));
    EXPECT_EQ(read({.matches = [](const Entry& one) { return one.instance == "web-7"; }}),
              Indexes{7});
    EXPECT_TRUE(read_entries(folder_.path(), {.limit = 49}).is_cut);
    EXPECT_FALSE(read_entries(folder_.path(), {.limit = 50}).is_cut);
}

TEST_F(SegmentsTest, lose_only_an_end_that_is_cut_or_damaged) {
    for (const bool is_cut : {true, false}) {
        std::vector<std::uint64_t> before = read();
        {
            Segments segments(folder_.path());
            segments.open(10);
            EXPECT_EQ(segments.append(support::packed_entries({stored(10)}), 1000), "");
            EXPECT_EQ(segments.append(support::packed_entries({stored(11), stored(12)}), 1000), "");
        }
        const auto file = files().back();
        if (is_cut)
            fs::resize_file(file, fs::file_size(file) - 1);
        else
            change(file, -3, '\x7F');

        Segments segments(folder_.path());
        segments.open(10);

        EXPECT_EQ(segments.damaged(), 1U);
        before.push_back(10);
        EXPECT_EQ(read(), before);
        EXPECT_EQ(segments.append(support::packed_entries({stored(13)}), 1000), "");
        before.push_back(13);
        EXPECT_EQ(read(), before);
    }
}

TEST_F(SegmentsTest, go_on_after_a_batch_with_a_good_checksum_and_an_unknown_entry) {
    {
        Segments segments(folder_.path());
        segments.open(10);
        auto unknown = stored(3);
        unknown.kind = Subject{200};
        EXPECT_EQ(segments.append(support::packed_entries({stored(1)}), 1000), "");
        EXPECT_EQ(segments.append(support::packed_entries({stored(2, 5000), unknown}), 1000), "");
    }
    Segments segments(folder_.path());

    EXPECT_EQ(segments.open(10), std::vector{stored(1)});
    EXPECT_EQ(segments.append(support::packed_entries({stored(2)}), 1000), "");

    EXPECT_EQ(read_entries(folder_.path(), {}).entries, (std::vector{stored(1), stored(2)}));
}

TEST_F(SegmentsTest, take_any_time_in_a_header_or_a_question) {
    EXPECT_EQ(Segments(folder_.path()).append(support::packed_entries({stored(1)}), 1000), "");
    change(files().front(), 24, '\x80');  // the highest octet of the header's time
    Segments segments(folder_.path());
    segments.open(10);

    EXPECT_EQ(segments.since_ms(), 0);
    EXPECT_EQ(segments.append(support::packed_entries({stored(2)}), day_ms), "");
    EXPECT_EQ(read({.from_ms = std::numeric_limits<std::int64_t>::min()}), (Indexes{1, 2}));
}

TEST_F(SegmentsTest, leave_files_of_later_versions_and_strangers_alone) {
    std::ofstream(folder_ / "0000000007.entries") << "roster journal 2\nsomething that is longer";
    std::ofstream(folder_ / "0000000003.entries") << "x";
    std::ofstream(folder_ / "notes.txt") << "mine";
    Segments segments(folder_.path());

    EXPECT_TRUE(segments.open(10).empty());
    EXPECT_EQ(segments.damaged(), 2U);
    EXPECT_EQ(segments.append(support::packed_entries({stored(1)}), 1000), "");

    EXPECT_EQ(read(), Indexes{1});
    EXPECT_TRUE(fs::exists(folder_ / "0000000008.entries"));
    EXPECT_EQ(files().size(), 4U);
}

TEST_F(SegmentsTest, stay_below_their_size_and_forget_the_oldest_first) {
    Segments segments(folder_.path(), {.segment_bytes = 1000, .bytes = 5000});
    segments.open(10);
    for (std::uint64_t i = 1; i <= 1000; ++i)
        EXPECT_EQ(segments.append(support::packed_entries({stored(i)}), 1000), "");

    std::uintmax_t bytes = 0;
    for (const auto& file : files()) bytes += fs::file_size(file);
    EXPECT_LE(bytes, 5000U);
    EXPECT_EQ(bytes, segments.size());
    const auto left = read({.limit = 10'000});
    EXPECT_EQ(left.back(), 1000U);
    EXPECT_GT(left.size(), 50U);
}

TEST_F(SegmentsTest, stay_for_a_week_and_survive_a_clock_in_the_far_future) {
    const auto now_ms = std::int64_t{1000} * ::time(nullptr);
    Segments segments(folder_.path());
    segments.open(10);
    for (int day = 0; day < 6; ++day)
        EXPECT_EQ(segments.append(support::packed_entries({stored(1)}), now_ms + day * day_ms), "");
    ASSERT_EQ(files().size(), 6U) << "one for each day";

    EXPECT_EQ(segments.append(support::packed_entries({stored(1)}), now_ms + 100 * day_ms), "");

    EXPECT_EQ(files().size(), 5U) << "two are removed, not all";
}

TEST_F(SegmentsTest, say_why_they_cannot_write_and_go_on_later) {
    const auto place = folder_ / "journal";
    std::ofstream(place) << "a file where the folder should be";
    Segments segments(place);
    segments.open(10);

    EXPECT_NE(segments.append(support::packed_entries({stored(1)}), 1000).find("Not a directory"),
              std::string::npos);
    fs::remove(place);

    EXPECT_EQ(segments.append(support::packed_entries({stored(1)}), 1000), "");
    EXPECT_EQ(read_entries(place, {}).entries.size(), 1U);
}

}  // namespace
}  // namespace agent::journal
