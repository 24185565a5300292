#include "coord/raft/data_directory.hpp"

#include "tests/support/log_entries.hpp"
#include "tests/support/temporary_directory.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <functional>
#include <stdexcept>
#include <string>
#include <unistd.h>

namespace coord {
namespace {

namespace fs = std::filesystem;
using testing::HasSubstr;

constexpr std::size_t small_segment = 4096;

// Creates the directory of a member that has led in term 2 and written entries up to `last`.
void live(const fs::path& path, std::uint64_t last) {
    DataDirectory directory(path, "here", small_segment);
    directory.metadata().save({Term{2}, directory.metadata().id()});
    const auto have = directory.log().last();
    directory.log().append(next(have), Term{1}, numbered_entries(number(have) + 1, last, Term{2}));
    directory.log().sync();
}

void write_snapshot(const fs::path& path, std::uint64_t index) {
    const auto configuration = encode_configuration({{MemberId{1}, "here", MemberRole::voter}});
    SnapshotFileWriter writer(path / "raft" / "snapshots",
                              {Index{index}, Term{2}, Index{1}, configuration});
    writer.finish();
}

std::string refusal(const fs::path& path) {
    try {
        const DataDirectory directory(path, "here", small_segment);
    } catch (const std::runtime_error& error) {
        return error.what();
    }
    return "none";
}

TEST(DataDirectory, an_empty_one_becomes_a_cluster_of_one) {
    const TemporaryDirectory path;
    DataDirectory directory(path / "data", "here", small_segment);

    const auto& restored = directory.restored();
    ASSERT_EQ(restored.entries.size(), 1U);
    EXPECT_EQ(decode_configuration(restored.entries[0].view()),
              (std::vector<Member>{{directory.metadata().id(), "here", MemberRole::voter}}));
    EXPECT_EQ(restored.vote.term, Term{1});
    EXPECT_EQ(fs::status(path / "data").permissions(), fs::perms::owner_all);
    EXPECT_EQ(fs::status(path / "data/raft").permissions(), fs::perms::owner_all);
}

TEST(DataDirectory, an_interrupted_first_start_is_completed) {
    const TemporaryDirectory path;
    const auto id = DataDirectory(path.path(), "here", small_segment).metadata().id();

    DataDirectory again(path.path(), "here", small_segment);

    EXPECT_EQ(again.metadata().id(), id);
    EXPECT_EQ(again.restored().entries.size(), 1U);
    EXPECT_EQ(again.restored().vote.term, Term{1});
}

TEST(DataDirectory, is_used_by_one_process_at_a_time) {
    const TemporaryDirectory path;
    DataDirectory first(path.path(), "here", small_segment);
    EXPECT_THAT(refusal(path.path()), HasSubstr("pid " + std::to_string(::getpid())));

    first.unlock();

    EXPECT_EQ(refusal(path.path()), "none");
}

TEST(DataDirectory, restores_vote_and_entries) {
    const TemporaryDirectory path;
    live(path.path(), 10);

    DataDirectory directory(path.path(), "here", small_segment);

    EXPECT_EQ(directory.restored().vote.term, Term{2});
    EXPECT_EQ(directory.restored().entries.size(), 10U);
    EXPECT_GT(directory.bytes_since_snapshot(), 9U * 50U);
}

TEST(DataDirectory, counts_only_the_log_after_the_snapshot) {
    const TemporaryDirectory path;
    live(path.path(), 10);
    write_snapshot(path.path(), 9);

    DataDirectory directory(path.path(), "here", small_segment);

    EXPECT_EQ(directory.bytes_since_snapshot(), record_size(numbered_entry(10, Term{2})));
    EXPECT_EQ(directory.restored().snapshot->index, Index{9});
    EXPECT_EQ(*directory.restored().entries[9].bytes, *numbered_entry(10, Term{2}).bytes);
}

TEST(DataDirectory, a_log_that_ends_before_the_snapshot_is_replaced) {
    const TemporaryDirectory path;
    live(path.path(), 10);
    write_snapshot(path.path(), 50);

    DataDirectory directory(path.path(), "here", small_segment);

    EXPECT_EQ(directory.restored().first, Index{51});
    EXPECT_TRUE(directory.restored().entries.empty());
    EXPECT_EQ(directory.log().last(), Index{50});
}

TEST(DataDirectory, inconsistent_parts_are_refused) {
    struct Case {
        std::function<void(const fs::path&)> damage;
        std::string reason;
    };
    const std::vector<Case> cases{
        {[](const fs::path& p) { fs::remove(p / "raft/meta"); }, "raft/meta"},
        {[](const fs::path& p) { fs::remove_all(p / "raft/log"); }, "raft/log"},
        {[](const fs::path& p) {
             MetadataStore(p / "raft/meta").save({Term{1}, {}});
         },
         "raft/meta"},
        {[](const fs::path& p) {
             const auto log = p / "raft/log/00000000000000000001";
             File file(log, File::Mode::update);
             file.zero(SegmentHeader::size, file.size());
         },
         "raft/log"},
        {[](const fs::path& p) {
             write_snapshot(p, 9);
             fs::remove(p / "raft/meta");
             fs::remove_all(p / "raft/log");
         },
         "raft/meta"},
        {[](const fs::path& p) {
             write_snapshot(p, 9);
             fs::remove(p / "raft/meta");
             fs::remove_all(p / "raft/log");
             const MetadataStore fresh(p / "raft/meta");
         },
         "raft/log"},
        {[](const fs::path& p) {
             const auto log = p / "raft/log/00000000000000000001";
             File(log, File::Mode::update)
                 .write_at(0, encode(SegmentHeader{Index{5}, Term{1}, false, 1, small_segment}));
             File file(log, File::Mode::update);
             file.zero(SegmentHeader::size, file.size());
         },
         "entry 5"},
    };
    for (const auto& [damage, reason] : cases) {
        const TemporaryDirectory path;
        live(path.path(), 10);
        damage(path.path());

        EXPECT_THAT(refusal(path.path()), HasSubstr(reason));
    }
}

TEST(DataDirectory, an_empty_one_can_wait_for_a_cluster) {
    const TemporaryDirectory path;
    const auto id =
        DataDirectory(path.path(), "here", small_segment, WhenEmpty::wait).metadata().id();

    DataDirectory again(path.path(), "here", small_segment, WhenEmpty::wait);

    EXPECT_EQ(again.metadata().id(), id);
    EXPECT_TRUE(again.restored().entries.empty());
    again.metadata().save({Term{5}, MemberId{0}});
    again.unlock();
    EXPECT_NO_THROW(DataDirectory(path.path(), "here", small_segment, WhenEmpty::wait))
        << "it has heard of a term, but of no entry yet";
}

TEST(DataDirectory, a_log_that_contradicts_the_snapshot_is_replaced) {
    const TemporaryDirectory path;
    {
        DataDirectory directory(path.path(), "here", small_segment);
        directory.metadata().save({Term{2}, MemberId{0}});
        directory.log().append(Index{2}, Term{1}, numbered_entries(2, 20));
        directory.log().sync();
    }
    write_snapshot(path.path(), 10);  // of term 2

    DataDirectory directory(path.path(), "here", small_segment);

    EXPECT_EQ(directory.restored().first, Index{11});
    EXPECT_TRUE(directory.restored().entries.empty());
}

TEST(DataDirectory, a_cluster_of_one_keeps_its_own_id) {
    const TemporaryDirectory one;
    const TemporaryDirectory other;
    const auto identity = DataDirectory(one.path(), "here", small_segment).cluster().value();

    EXPECT_EQ(DataDirectory(one.path(), "here", small_segment).cluster(), identity);
    EXPECT_NE(DataDirectory(other.path(), "here", small_segment).cluster(), identity);
}

TEST(DataDirectory, a_founders_log_starts_with_the_founders) {
    const TemporaryDirectory path;
    ClusterIdentity identity{ClusterId{7}, {}};
    {
        DataDirectory directory(path.path(), "a:1", small_segment, WhenEmpty::wait);
        EXPECT_EQ(directory.cluster(), std::nullopt);
        identity.founders = {{directory.metadata().id(), "a:1", MemberRole::voter},
                             {MemberId{1}, "b:1", MemberRole::voter}};
        directory.set_cluster(identity);
        EXPECT_EQ(directory.restored().vote.term, Term{1});
    }

    DataDirectory again(path.path(), "a:1", small_segment, WhenEmpty::wait);

    EXPECT_EQ(again.cluster(), identity);
    ASSERT_EQ(again.restored().entries.size(), 1U);
    EXPECT_EQ(decode_configuration(again.restored().entries[0].view()), identity.founders);
    EXPECT_EQ(again.restored().vote.term, Term{1});
}

TEST(DataDirectory, an_interrupted_founding_is_completed) {
    const TemporaryDirectory path;
    const auto id =
        DataDirectory(path.path(), "a:1", small_segment, WhenEmpty::wait).metadata().id();
    const ClusterIdentity identity{ClusterId{7}, {{id, "a:1", MemberRole::voter}}};
    write_cluster_identity(path / "raft/cluster", identity);

    DataDirectory directory(path.path(), "a:1", small_segment, WhenEmpty::wait);

    EXPECT_EQ(directory.restored().entries.size(), 1U);
    EXPECT_EQ(directory.restored().vote.term, Term{1});
}

TEST(DataDirectory, a_member_added_later_starts_with_an_empty_log) {
    const TemporaryDirectory path;
    const ClusterIdentity identity{ClusterId{7}, {{MemberId{1}, "b:1", MemberRole::voter}}};
    DataDirectory(path.path(), "a:1", small_segment, WhenEmpty::wait).set_cluster(identity);

    DataDirectory again(path.path(), "a:1", small_segment, WhenEmpty::wait);

    EXPECT_EQ(again.cluster(), identity);
    EXPECT_TRUE(again.restored().entries.empty());
    EXPECT_EQ(again.restored().vote.term, Term{0});
}

TEST(DataDirectory, data_without_a_cluster_id_gets_one) {
    const TemporaryDirectory path;
    live(path.path(), 5);
    fs::remove(path / "raft/cluster");

    const auto identity = DataDirectory(path.path(), "here", small_segment).cluster();

    ASSERT_TRUE(identity.has_value());
    EXPECT_NE(identity->id, ClusterId{0});
    EXPECT_TRUE(identity->founders.empty());
    EXPECT_EQ(DataDirectory(path.path(), "here", small_segment).cluster(), identity);
}

TEST(DataDirectory, damaged_configurations_are_refused) {
    const TemporaryDirectory path;
    live(path / "a", 5);
    {
        DataDirectory directory(path / "a", "here", small_segment);
        const std::vector<LogEntry> bad{
            {Term{2}, EntryType::configuration, std::make_shared<const std::string>("nobody")}};
        directory.log().append(Index{6}, Term{2}, bad);
        directory.log().sync();
    }
    EXPECT_THAT(refusal(path / "a"), HasSubstr("entry 6"));

    live(path / "b", 5);
    SnapshotFileWriter(path / "b/raft/snapshots", {Index{3}, Term{2}, Index{1}, "nobody"}).finish();
    EXPECT_THAT(refusal(path / "b"), HasSubstr("raft/snapshots"));
}

}  // namespace
}  // namespace coord
