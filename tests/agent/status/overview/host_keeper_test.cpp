#include "agent/status/overview/host_keeper.hpp"

#include "agent/status/overview/host_book.hpp"
#include "tests/support/running_agent.hpp"

#include <gtest/gtest.h>

#include <algorithm>

namespace agent::overview {
namespace {

using coord::run_task;
using coord::run_until;
using coord::Zxid;
using Forgotten = HostKeeper::Forgotten;

// An agent that can be the master.
class Keeper {
public:
    Keeper(boost::asio::io_context& io,
           const coord::RunningCore& core,
           const std::string& name,
           std::chrono::milliseconds patience = std::chrono::milliseconds(0))
        : io_(io),
          agent_(io, {.connect = address_of(core), .node = name}),
          bulletins_(agent_.client(), name),
          hosts_(agent_.client(),
                 bulletins_,
                 {.clock_ms = [this] { return now_ms; }, .patience = patience}) {
        agent_.catalog().subscribe([this](const auto& step) { hosts_.publish(*step); });
        bulletins_.start();
        agent_.start();
    }
    ~Keeper() {
        end();
        bulletins_.stop();
    }
    Keeper(const Keeper&) = delete;
    Keeper& operator=(const Keeper&) = delete;

    void begin(Zxid fence) {
        bulletins_.begin(fence);
        hosts_.begin();
    }
    void end() {
        hosts_.end();
        bulletins_.end();
    }
    HostKeeper& hosts() { return hosts_; }
    RunningAgent& agent() { return agent_; }
    [[nodiscard]] const bulletins::HostsBulletin& told() const { return bulletins_.now().hosts; }
    // Waits until this agent is told that the host is absent.
    const bulletins::AbsentHost* await_absent(const std::string& node) {
        const bulletins::AbsentHost* found = nullptr;
        const auto look = [&] {
            const auto& absent = told().absent;
            const auto host = std::find_if(
                absent.begin(), absent.end(), [&](const auto& each) { return each.node == node; });
            found = host == absent.end() ? nullptr : &*host;
            return found != nullptr;
        };
        run_until(io_, look);
        return found;
    }
    std::optional<HostRecord> record(const std::string& node) {
        const auto znode = agent_.read("/roster/hosts/" + node);
        return znode ? decode_host(znode->data).value : std::nullopt;
    }

    std::int64_t now_ms = 1'000'000'000'000;

private:
    boost::asio::io_context& io_;
    RunningAgent agent_;
    bulletins::BulletinStore bulletins_;
    HostKeeper hosts_;
};

class HostKeeperTest : public testing::Test {
protected:
    bool knows(Keeper& keeper, const std::string& node, Presence state) {
        return run_until(io, [&] {
            const auto record = keeper.record(node);
            return record && record->state == state;
        });
    }

    coord::RunningCore core{quick_core()};
    boost::asio::io_context io;
};

TEST_F(HostKeeperTest, tells_of_a_second_agent_with_the_name_of_a_host) {
    Keeper master(io, core, "master");
    ASSERT_TRUE(master.agent().await_settled());
    master.begin(Zxid{1});
    auto& client = master.agent().client();
    run_task(io, client.ensure_path("/roster/namesakes")).value();
    for (const std::string content : {"rubbish", R"({"node":"not-its-own"})"})
        run_task(io,
                 client.create("/roster/namesakes/" + std::to_string(content.size()) + "@host",
                               content,
                               coord::CreateMode::ephemeral))
            .value();

    Keeper second(io, core, "master");

    ASSERT_TRUE(run_until(io, [&] { return !master.told().namesakes.empty(); }));
    ASSERT_EQ(master.told().namesakes.size(), 1U);
    EXPECT_EQ(master.told().namesakes.front().node, "master");
    run_task(io, second.agent().client().close(coord::test_patience));
    EXPECT_TRUE(run_until(io, [&] { return master.told().namesakes.empty(); }));
}

TEST_F(HostKeeperTest, tells_which_host_is_lost_and_what_it_had) {
    Keeper master(io, core, "master");
    Keeper other(io, core, "other");
    master.begin(Zxid{1});
    {
        RunningAgent lost(io, {.connect = address_of(core), .node = "lost"});
        lost.start();
        ASSERT_FALSE(lost.add(test_service("web", "web-1")));
        ASSERT_TRUE(knows(master, "lost", Presence::here));
        master.now_ms += 5;
        run_task(io, lost.client().close(std::chrono::seconds(3)));
    }

    const auto* absent = other.await_absent("lost");

    ASSERT_NE(absent, nullptr);
    EXPECT_EQ(absent->why, bulletins::Absence::lost);
    EXPECT_EQ(absent->since_ms, master.now_ms);
    EXPECT_EQ(absent->services, std::vector<std::string>{"web"});
    EXPECT_EQ(other.told().known, 3U);
    EXPECT_TRUE(knows(other, "lost", Presence::lost));
}

TEST_F(HostKeeperTest, a_host_that_leaves_has_stopped_and_can_be_forgotten) {
    Keeper master(io, core, "master");
    Keeper other(io, core, "other");
    master.begin(Zxid{1});
    {
        RunningAgent stopped(io, {.connect = address_of(core), .node = "stopped"});
        stopped.start();
        ASSERT_TRUE(knows(master, "stopped", Presence::here));
        stopped.registrar().stop();
        run_task(io, stopped.registrar().withdraw());
        ASSERT_TRUE(run_until(io, [&] {
            const auto node = master.agent().catalog().find_node("stopped");
            return node && node->record.leaving;
        }));
        run_task(io, stopped.client().close(std::chrono::seconds(3)));
    }
    const auto* absent = other.await_absent("stopped");
    ASSERT_NE(absent, nullptr);
    EXPECT_EQ(absent->why, bulletins::Absence::stopped);
    ASSERT_TRUE(knows(master, "stopped", Presence::stopped));

    ASSERT_TRUE(run_task(io, other.agent().client().ensure_path("/roster/repairs/stopped")));

    EXPECT_EQ(run_task(io, other.hosts().forget("stopped")), Forgotten::done);

    EXPECT_TRUE(run_until(io, [&] { return !other.agent().read("/roster/repairs/stopped"); }));
    EXPECT_TRUE(run_until(io, [&] { return other.told().absent.empty(); }));
    EXPECT_EQ(run_task(io, other.hosts().forget("stopped")), Forgotten::unknown);
}

TEST_F(HostKeeperTest, a_new_master_calls_nobody_lost_that_may_still_connect) {
    Keeper patient(io, core, "patient", std::chrono::hours(1));
    ASSERT_TRUE(patient.agent().await_settled());
    auto& client = patient.agent().client();
    const HostRecord there{.id = "id", .address = "10.0.0.9", .state = Presence::here};
    ASSERT_TRUE(run_task(io, client.ensure_path("/roster/hosts/booting")));
    ASSERT_TRUE(run_task(io, client.set_data("/roster/hosts/booting", encode(there))));

    patient.begin(Zxid{2});
    ASSERT_TRUE(knows(patient, "patient", Presence::here));

    EXPECT_EQ(patient.record("booting")->state, Presence::here);
    EXPECT_TRUE(patient.told().absent.empty());
}

TEST_F(HostKeeperTest, a_thousand_hosts_lost_at_once_take_few_writes) {
    Keeper master(io, core, "master");
    ASSERT_TRUE(master.agent().await_settled());
    auto& client = master.agent().client();
    coord::Client hosts(io, {.connect = address_of(core), .resume = {}});
    hosts.start();
    std::vector<coord::Op> ops;
    for (int i = 0; i < 1000; ++i) {
        const auto name = "host" + std::to_string(i);
        ops.emplace_back(coord::CreateOp{
            node_path(name), encode(test_node(name)), coord::CreateMode::ephemeral});
    }
    ASSERT_EQ(run_task(io, hosts.multi(std::move(ops)))->first_error(), coord::Errc::ok);
    master.begin(Zxid{1});
    ASSERT_TRUE(run_until(io, [&] { return master.told().known == 1001; }));
    ASSERT_TRUE(knows(master, "host999", Presence::here));
    ASSERT_TRUE(knows(master, "host0", Presence::here));
    const auto before = static_cast<std::int64_t>(client.last_zxid());

    run_task(io, hosts.close(std::chrono::seconds(3)));
    ASSERT_TRUE(run_until(io, [&] { return master.told().more == 800; }));
    ASSERT_TRUE(knows(master, "host999", Presence::lost));
    ASSERT_TRUE(knows(master, "host0", Presence::lost));

    // The end of the session, two or three for the records, and the bulletin.
    EXPECT_LE(static_cast<std::int64_t>(client.last_zxid()) - before, 8);
    EXPECT_EQ(master.told().absent.size(), bulletins::bulletin_entries_max);
}

}  // namespace
}  // namespace agent::overview
