#include "agent/status/journal/notes.hpp"

#include "tests/support/running_agent.hpp"

#include <gtest/gtest.h>

#include <list>

namespace agent::journal {
namespace {

class NotesTest : public testing::Test {
protected:
    coord::Client& connect() {
        coord::ClientOptions options;
        options.connect = address_of(core_);
        auto& client = clients_.emplace_back(io, options);
        client.start();
        return client;
    }
    template <class T>
    T run(coord::Task<T> task) {
        return coord::run_task(io, std::move(task));
    }
    struct Host {
        Host(boost::asio::io_context& io,
             coord::Client& client,
             std::string node,
             std::function<std::int64_t()> clock_ms,
             bool is_server)
            : journal(io, host::linux_threads(), disk, {"", clock_ms}),
              notes(client, journal, {std::move(node), clock_ms, is_server}) {
            notes.start();
        }
        coord::ThreadPool disk{1};
        Journal journal;
        Notes notes;
    };
    std::vector<Entry> entries(Host& host) {
        return run(host.journal.find({.limit = 5000})).entries;
    }
    bool await_entries(Host& host, std::size_t count) {
        return coord::run_until(io, [&] { return entries(host).size() == count; });
    }
    static Entry deed(std::string key = "app/flag") {
        Entry entry;
        entry.kind = Subject::key;
        entry.key = std::move(key);
        entry.what = "set";
        entry.by = "user deploy";
        return entry;
    }
    std::size_t in_tree() {
        const auto found = run(client_.get_children("/roster/journal"));
        return found ? found->names.size() : 0;
    }

    coord::RunningCore core_{quick_core()};
    boost::asio::io_context io;
    std::list<coord::Client> clients_;
    std::function<std::int64_t()> clock_ = [] { return std::int64_t{1000} * ::time(nullptr); };
    coord::Client& client_ = connect();
};

TEST_F(NotesTest, reach_the_journals_of_all_agents_with_author_and_host) {
    Host near(io, client_, "host 1", clock_, true);
    Host far(io, connect(), "host2", clock_, false);

    near.notes.write(deed());

    ASSERT_TRUE(await_entries(near, 1) && await_entries(far, 1));
    EXPECT_EQ(entries(near), entries(far));
    EXPECT_EQ(entries(far)[0].by, "user deploy on host 1");
    EXPECT_EQ(entries(far)[0].key, "app/flag");
    EXPECT_GT(entries(far)[0].index, 0U);
    EXPECT_GT(entries(far)[0].time_ms, 0);
}

TEST_F(NotesTest, that_no_person_has_caused_are_by_roster) {
    Host near(io, client_, "host1", clock_, true);
    auto outcome = deed();
    outcome.by.clear();

    near.notes.write(outcome);

    ASSERT_TRUE(await_entries(near, 1));
    EXPECT_EQ(entries(near)[0].by, "Roster on host1");
}

TEST_F(NotesTest, join_the_transaction_of_a_change) {
    Host near(io, client_, "host1", clock_, true);
    auto note = near.notes.make(deed());

    const auto done = run(coord::commit(
        client_, std::vector<coord::Op>(1, coord::CreateOp{"/changed", "x"}), std::move(note)));

    ASSERT_TRUE(done);
    ASSERT_TRUE(await_entries(near, 1));
    EXPECT_EQ(entries(near)[0].index,
              static_cast<std::uint64_t>(run(client_.exists("/changed"))->czxid));
}

TEST_F(NotesTest, stay_here_if_the_ensemble_refuses_them) {
    ASSERT_TRUE(run(client_.create("/roster", "", coord::CreateMode::ephemeral)));
    Host near(io, client_, "host1", clock_, true);

    near.notes.write(deed());
    near.notes.write(deed());

    ASSERT_TRUE(await_entries(near, 2)) << "two equal actions are two";
    EXPECT_EQ(entries(near)[0].by, "user deploy on host1");
}

TEST_F(NotesTest, are_left_out_above_their_rate_but_not_for_other_kinds) {
    Host near(io, client_, "host1", clock_, true);
    int made = 0;
    for (int i = 0; i < 2000; ++i) made += near.notes.make(deed()) ? 1 : 0;
    auto other = deed();
    other.kind = Subject::host;

    EXPECT_GE(made, 1000);
    EXPECT_LT(made, 1500);
    EXPECT_TRUE(near.notes.make(other));
}

TEST_F(NotesTest, are_removed_when_there_are_too_many) {
    Host near(io, client_, "host1", clock_, true);
    const auto some = notes_max + 20;
    for (std::size_t i = 0; i < some; ++i) {
        const auto path = "/roster/journal/host2-";
        ASSERT_TRUE(run(client_.ensure_path("/roster/journal")));
        ASSERT_TRUE(run(
            client_.create(path, R"({"what":"set"})", coord::CreateMode::persistent_sequential)));
    }

    EXPECT_TRUE(coord::run_until(io, [&] { return in_tree() == notes_max; }));
    EXPECT_EQ(run(client_.exists("/roster/journal/host2-0000000019")).error(),
              coord::Errc::no_node);
    EXPECT_TRUE(run(client_.exists("/roster/journal/host2-0000000020")));
    EXPECT_EQ(entries(near).size(), some) << "the journal keeps them";
}

}  // namespace
}  // namespace agent::journal
