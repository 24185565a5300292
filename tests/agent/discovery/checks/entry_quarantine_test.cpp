#include "agent/discovery/checks/entry_quarantine.hpp"

#include "tests/support/temporary_directory.hpp"

#include <gtest/gtest.h>

#include <chrono>
#include <filesystem>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>

namespace agent::checks {
namespace {

// Plays an agent that crashes when it publishes an entry with the content "bad".
class EntryQuarantineTest : public testing::Test {
protected:
    using Verdict = coord::EntryScreen::Verdict;

    // Returns false if the agent has crashed within that time.
    bool run_for(std::chrono::seconds time) {
        read.clear();
        due.clear();
        quarantine.emplace(io, directory.path() / "crashes", [this] { return now; });
        quarantine->on_release(release);
        for (const auto& [path, content] : tree) due.insert(path);
        for (const auto end = now + time; now < end; now += std::chrono::milliseconds(150)) {
            if (!publish_due()) {
                EntryQuarantine::note_crash();
                return false;
            }
            quarantine->try_next();
        }
        return true;
    }
    bool publish_due() {
        bool is_well = true;
        for (const auto& path : std::exchange(due, {})) {
            if (quarantine->begin_entry(path, tree.at(path), {}) == Verdict::read) {
                read.insert(path);
                is_well = is_well && !tree.at(path).starts_with("bad");
            }
            quarantine->end_entry();
        }
        return is_well;
    }
    int count_crashes() {
        int crashes = 0;
        while (crashes < 20 && !run_for(std::chrono::seconds(50))) ++crashes;
        return crashes;
    }

    boost::asio::io_context io;
    coord::TemporaryDirectory directory;
    EntryQuarantine::Clock::time_point now{std::chrono::hours(1)};
    std::map<std::string, std::string> tree{{"/a", "good"}, {"/b", "bad"}, {"/c", "good"}};
    std::set<std::string> due;
    std::set<std::string> read;
    std::shared_ptr<const coord::EntryScreen::Release> release =
        std::make_shared<const coord::EntryScreen::Release>(
            [this](const auto& path) { due.insert(path); });
    std::optional<EntryQuarantine> quarantine;
};

TEST_F(EntryQuarantineTest, finds_the_bad_entry_among_those_that_came_with_it) {
    EXPECT_EQ(count_crashes(), 3);
    EXPECT_EQ(read, (std::set<std::string>{"/a", "/c"}));
    ASSERT_EQ(quarantine->problems().size(), 1);
    EXPECT_EQ(quarantine->problems().front().about, "/b");
}

TEST_F(EntryQuarantineTest, restores_no_entry_if_it_cannot_save_that) {
    count_crashes();
    std::filesystem::remove(directory.path() / "crashes");
    std::filesystem::create_directories(directory.path() / "crashes/in the way");

    EXPECT_EQ(quarantine->restore("/b"), EntryQuarantine::Restored::not_saved);
    EXPECT_EQ(quarantine->list().size(), 1);
}

TEST_F(EntryQuarantineTest, finds_two_bad_entries) {
    tree["/d"] = "bad";
    EXPECT_LE(count_crashes(), 6);
    EXPECT_EQ(read, (std::set<std::string>{"/a", "/c"}));
    EXPECT_EQ(quarantine->list().size(), 2);
}

TEST_F(EntryQuarantineTest, tries_a_changed_entry_after_a_minute) {
    count_crashes();
    tree["/b"] = "bad again";
    EXPECT_TRUE(run_for(std::chrono::seconds(59)));
    EXPECT_FALSE(run_for(std::chrono::seconds(70)));
    EXPECT_TRUE(run_for(std::chrono::seconds(200)));

    tree["/b"] = "good";
    EXPECT_TRUE(run_for(std::chrono::seconds(70)));
    EXPECT_TRUE(read.contains("/b"));
    EXPECT_TRUE(quarantine->list().empty());
}

TEST_F(EntryQuarantineTest, leaves_nothing_out_for_crashes_at_each_start) {
    tree.erase("/b");
    for (int i = 0; i < 10; ++i) {
        EXPECT_TRUE(run_for(std::chrono::seconds(1)));
        EntryQuarantine::note_crash();
    }
    EXPECT_EQ(count_crashes(), 0);
    EXPECT_EQ(read.size(), 2);
}

}  // namespace
}  // namespace agent::checks
