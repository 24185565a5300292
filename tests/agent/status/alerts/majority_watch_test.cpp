#include "agent/status/alerts/majority_watch.hpp"

#include "tests/support/run_until.hpp"
#include "tests/support/temporary_directory.hpp"

#include <gtest/gtest.h>

#include <optional>

namespace agent::alerts {
namespace {

// Server 2 of five voters. Each look takes a second of its clock.
class MajorityWatchTest : public testing::Test {
protected:
    MajorityWatchTest() {
        for (std::uint64_t member = 1; member <= 5; ++member)
            answer.servers.push_back({member, "address", coord::ListedServer::Role::voter});
        restart();
    }

    [[nodiscard]] coord::Task<coord::MembershipAnswer> list() const { co_return answer; }
    void restart() {
        watch.emplace(io,
                      disk,
                      alerts,
                      MajorityWatchOptions{
                          .node = "host2",
                          .member = 2,
                          .file = directory / "lost",
                          .has_leader =
                              [this] {
                                  ++second;
                                  return has_leader;
                              },
                          .has_session = [] { return true; },
                          .list_servers = [this] { return list(); },
                          .record = [this](auto entry) { recorded.push_back(std::move(entry)); },
                          .note = [this](auto entry) { noted.push_back(std::move(entry)); },
                          .clock_ms = [this] { return 1000 * second; },
                          .pause = std::chrono::milliseconds(1),
                          .now =
                              [this] {
                                  return std::chrono::steady_clock::time_point(
                                      std::chrono::seconds(second));
                              }});
        watch->start();
    }
    void pass(int seconds, bool with_leader) {
        has_leader = with_leader;
        const auto until = second + seconds;
        while (second < until) io.run_one();
    }
    bool has_told(int count) {
        return coord::run_until(io, [&] { return alerts.metrics().at(0).value == count; });
    }

    coord::TemporaryDirectory directory;
    boost::asio::io_context io;
    coord::ThreadPool disk{1};
    Alerts alerts{io, host::linux_programs(), {{"/usr/bin/true"}}};
    coord::MembershipAnswer answer;
    bool has_leader = true;
    std::int64_t second = 0;
    std::vector<journal::Entry> recorded;
    std::vector<journal::Entry> noted;
    std::optional<MajorityWatch> watch;
};

TEST(MajorityWatch, servers_and_then_the_first_agents_that_follow_all_are_chosen) {
    std::vector<std::shared_ptr<const catalog::NodeView>> hosts;
    const auto add = [&](const char* name) -> NodeRecord& {
        const auto host = std::make_shared<catalog::NodeView>();
        hosts.push_back(host);
        host->record.name = name;
        return host->record;
    };
    add("a").external = true;
    add("b").follows_asked = true;
    for (const auto* name : {"c", "d", "e", "f"}) add(name);
    EXPECT_TRUE(is_chosen_to_tell("e", hosts));
    EXPECT_FALSE(is_chosen_to_tell("f", hosts));

    add("z").raft_id = "1";
    EXPECT_FALSE(is_chosen_to_tell("e", hosts));
}

TEST_F(MajorityWatchTest, an_election_leaves_no_trace_and_a_short_loss_only_in_the_journal) {
    pass(3, false);
    pass(5, true);
    EXPECT_TRUE(recorded.empty() && noted.empty());

    pass(20, false);
    pass(50, true);
    EXPECT_EQ(recorded.size(), 1U);
    EXPECT_EQ(noted.size(), 1U);
    EXPECT_TRUE(has_told(0));
}

TEST_F(MajorityWatchTest, tells_a_loss_once_and_its_end_also_after_a_restart) {
    for (int i = 0; i < 5; ++i) {
        pass(20, false);
        pass(1, true);
    }
    has_leader = false;
    ASSERT_TRUE(coord::run_until(io, [&] { return std::filesystem::exists(directory / "lost"); }));
    restart();
    pass(100, false);
    EXPECT_TRUE(has_told(1));

    pass(5, true);
    EXPECT_TRUE(has_told(2));
    EXPECT_EQ(recorded.size(), 1U);
    EXPECT_EQ(noted.size(), 1U);
    EXPECT_TRUE(coord::run_until(io, [&] { return !std::filesystem::exists(directory / "lost"); }));
}

TEST_F(MajorityWatchTest, voters_with_a_full_disk_do_not_count_though_there_is_a_leader) {
    answer.servers.erase(answer.servers.begin());
    answer.servers.pop_back();
    for (auto& server : answer.servers) server.connected = true;
    answer.servers[0].is_full = true;
    pass(50, true);
    EXPECT_TRUE(recorded.empty());

    answer.servers[1].is_full = true;
    EXPECT_TRUE(has_told(1));
    answer.servers[0].is_full = false;
    EXPECT_TRUE(has_told(2));
}

TEST_F(MajorityWatchTest, tells_but_leaves_the_note_to_a_server_with_a_lower_id) {
    answer.servers.front().connected = true;
    pass(100, false);
    pass(50, true);

    EXPECT_EQ(recorded.size(), 1U);
    EXPECT_TRUE(noted.empty());
    EXPECT_TRUE(has_told(2));
}

}  // namespace
}  // namespace agent::alerts
