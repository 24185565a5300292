#include "agent/status/journal/journal.hpp"

#include "tests/support/publications.hpp"
#include "tests/support/run_until.hpp"
#include "tests/support/temporary_directory.hpp"

#include <gtest/gtest.h>

#include <fstream>
#include <memory>

namespace agent::journal {
namespace {

Entry entry(std::uint64_t index, std::string by = "") {
    return {.time_ms = static_cast<std::int64_t>(index) * 1000,
            .index = index,
            .origin = index,
            .kind = Subject::service,
            .service = "web",
            .what = "registered",
            .by = std::move(by)};
}

class JournalTest : public testing::Test {
protected:
    JournalTest() { start(); }
    ~JournalTest() override { end(); }

    void start() {
        disk = std::make_unique<coord::ThreadPool>(1);
        journal_ = std::make_unique<Journal>(io_,
                                             host::linux_threads(),
                                             *disk,
                                             JournalOptions{.folder = folder_ / "journal",
                                                            .clock_ms = [this] { return now_ms_; },
                                                            .recent_max = 5,
                                                            .unwritten_max = 8});
        journal_->subscribe([this](const auto& news) { news_.push_back(news); });
        journal_->start();
    }
    void end() {
        journal_->stop();
        disk->join();
        io_.restart();
        io_.poll();  // what the disk's thread has posted
        journal_.reset();
    }
    void restart() {
        end();
        start();
    }
    std::vector<std::uint64_t> found(EntryQuestion question = {}) {
        std::vector<std::uint64_t> indexes;
        for (const auto& one : coord::run_task(io_, journal_->find(std::move(question))).entries)
            indexes.push_back(one.index);
        return indexes;
    }
    // The earlier entries are loaded by another thread.
    bool await_found(const std::vector<std::uint64_t>& expected) {
        return coord::run_until(io_, [&] { return found() == expected; });
    }
    double metric(std::string_view name) {
        for (const auto& one : journal_->metrics())
            if (one.name == name) return one.value;
        return -1;
    }
    using Indexes = std::vector<std::uint64_t>;

    coord::TemporaryDirectory folder_;
    std::int64_t now_ms_ = 1'000'000;
    boost::asio::io_context io_;
    std::unique_ptr<coord::ThreadPool> disk;
    std::unique_ptr<Journal> journal_;
    std::vector<std::shared_ptr<const News>> news_;
};

TEST_F(JournalTest, keeps_entries_over_a_restart_and_each_of_them_once) {
    journal_->add({entry(1), entry(2)});
    ASSERT_TRUE(await_found({1, 2}));

    restart();
    journal_->add({entry(2), entry(3)});

    EXPECT_TRUE(await_found({1, 2, 3}));
}

TEST_F(JournalTest, begins_at_its_first_start_and_not_at_its_first_write) {
    const auto begun_ms = now_ms_;
    journal_->add({entry(1)});
    ASSERT_TRUE(await_found({1}));
    now_ms_ += 2000;
    restart();

    EntryQuestion all;
    EXPECT_EQ(coord::run_task(io_, journal_->find(std::move(all))).since_ms, begun_ms);
}

TEST_F(JournalTest, finds_what_it_no_longer_has_in_memory) {
    ASSERT_TRUE(coord::run_until(io_, [&] { return found().empty(); }));
    for (std::uint64_t i = 1; i <= 20; ++i) {
        journal_->add({entry(i)});
        if (i % 5 != 0) continue;
        restart();  // writes them
        ASSERT_TRUE(coord::run_until(io_, [&] { return !found().empty(); }));
    }
    journal_->add({entry(21)});

    EXPECT_EQ(found({.from_ms = 2500, .to_ms = 4500}), (Indexes{3, 4}));
    EXPECT_EQ(found({.limit = 7}), (Indexes{15, 16, 17, 18, 19, 20, 21}));
    EXPECT_EQ(found({.limit = 2}), (Indexes{20, 21}));
}

TEST_F(JournalTest, takes_notes_of_the_last_run_once) {
    journal_->add_notes({entry(7, "user deploy"), entry(8, "user deploy")});
    ASSERT_TRUE(await_found({7, 8}));
    restart();

    journal_->add_notes({entry(7, "user deploy"), entry(8, "user deploy"), entry(9, "root")});

    EXPECT_TRUE(await_found({7, 8, 9}));
}

TEST_F(JournalTest, takes_notes_of_a_core_that_began_anew) {
    journal_->add_notes({entry(700, "user deploy")});
    ASSERT_TRUE(await_found({700}));
    restart();
    auto later = entry(3, "user deploy");
    later.time_ms = 800'000;

    journal_->add_notes({later});

    EXPECT_TRUE(await_found({700, 3}));
}

TEST_F(JournalTest, publishes_news_with_a_growing_revision) {
    ASSERT_TRUE(coord::run_until(io_, [&] {
        journal_->add({entry(5)});
        return !news_.empty();
    }));
    const auto first = news_.back()->revision;
    journal_->add({entry(5)});
    EXPECT_EQ(news_.size(), 1U) << "it is known";

    journal_->add({entry(3)});

    EXPECT_GE(first, 5U);
    EXPECT_GT(news_.back()->revision, first);
    EXPECT_EQ(news_.back()->entries, std::vector{entry(3)});
}

TEST_F(JournalTest, goes_on_without_a_disk_and_writes_later) {
    end();
    std::ofstream(folder_ / "journal") << "a file where the folder should be";
    start();
    journal_->add({entry(1)});

    ASSERT_TRUE(coord::run_until(io_, [&] { return metric("roster_journal_stopped") == 1; }));
    EXPECT_EQ(found(), Indexes{1});
    std::filesystem::remove(folder_ / "journal");
    restart();
    EXPECT_TRUE(await_found({1})) << "written at the end";
}

TEST_F(JournalTest, has_a_limit_for_what_the_disk_refuses) {
    end();
    std::ofstream(folder_ / "journal") << "a file where the folder should be";
    start();
    ASSERT_TRUE(await_found({}));

    for (std::uint64_t i = 1; i <= 20; ++i) journal_->add({entry(i)});

    EXPECT_TRUE(coord::run_until(io_, [&] { return metric("roster_journal_lost_total") == 12; }));
    EXPECT_EQ(found().size(), 8U);
}

TEST_F(JournalTest, writes_early_rather_than_lose_entries) {
    ASSERT_TRUE(await_found({}));

    for (std::uint64_t i = 1; i <= 12; ++i) journal_->add({entry(i)});
    restart();

    EXPECT_EQ(found().size(), 12U);
}

// The earlier entries are loaded when the agent's thread runs again.
TEST_F(JournalTest, has_a_limit_for_what_comes_before_the_earlier_entries) {
    for (std::uint64_t i = 1; i <= 20; ++i) journal_->add({entry(i)});

    EXPECT_EQ(metric("roster_journal_lost_total"), 12);
    EXPECT_TRUE(await_found({1, 2, 3, 4, 5, 6, 7, 8}));
}

TEST_F(JournalTest, corrects_why_instances_went_before_it_writes_them) {
    const auto host1 = support::make_node("host1", "10.0.0.1");
    support::LastPublished last;
    auto step = support::publication(1);
    step.nodes = {{.after = host1}};
    step.services = {{.after = support::make_service("web", {{.node = host1}})}};
    journal_->publish(last.complete(step));
    step = support::publication(2);
    step.services = {{.after = support::make_service("web", {})}};
    ASSERT_TRUE(await_found({}));
    journal_->publish(last.complete(step));
    step = support::publication(3);
    step.nodes = {support::gone_node("host1")};

    journal_->publish(last.complete(step));

    const auto entries = coord::run_task(io_, journal_->find({})).entries;
    ASSERT_EQ(entries.size(), 2U);
    EXPECT_EQ(entries[0].why, "the session of node host1 ended");
}

}  // namespace
}  // namespace agent::journal
