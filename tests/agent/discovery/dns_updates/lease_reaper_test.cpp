#include "agent/discovery/dns_updates/lease_reaper.hpp"

#include "agent/discovery/dns_updates/store.hpp"
#include "tests/support/catalog_step.hpp"
#include "tests/support/deadline_master.hpp"
#include "tests/support/running_agent.hpp"

#include <gtest/gtest.h>

#include <limits>

namespace agent::dns_updates {
namespace {

using coord::run_task;
using coord::run_until;

// An agent with a lease reaper, whose clock the test sets.
struct Reaping {
    Reaping(boost::asio::io_context& io, coord::RunningCore& core)
        : client(io, {.connect = address_of(core), .resume = {}}), catalog(client), names(client) {
        master.booted_ms = 1'000'000;
        catalog.subscribe([this](const auto& publication) {
            if (publication->synced) reaper.publish(*publication);
        });
        names.subscribe([this](const auto& publication) { reaper.publish(*publication); });
        catalog.start();
        names.start();
        client.start();
        EXPECT_TRUE(run_until(io, [this] { return catalog.synced(); }));
    }
    ~Reaping() {
        master.keeper.stop();
        catalog.stop();
        names.stop();
        client.abandon();
    }
    [[nodiscard]] double metric(std::size_t i) const { return reaper.metrics().at(i).value; }

    coord::Client client;
    catalog::Catalog catalog;
    DynamicNames names;
    DeadlineMaster master{client};
    LeaseReaper reaper{client, master.keeper};
};

InstanceRecord leased(const std::string& id, std::int64_t expires_ms) {
    InstanceRecord record;
    record.service = test_service("web", id);
    record.node = "10.0.0.5";
    record.external = true;
    record.dns = DnsOrigin{"dhcp.", expires_ms, true};
    return record;
}

TEST(LeaseReaper, of_the_master_removes_what_is_over_and_nothing_else) {
    coord::RunningCore core(quick_core());
    boost::asio::io_context io;
    Reaping one(io, core);
    Reaping two(io, core);
    DynamicEntries entries(one.client, one.catalog, one.names);
    const DynamicWanted wanted{{"web"}, {"a.dyn"}};
    DynamicChange change;
    change.put = {leased("soon", 1'000'200), leased("late", 9'000'000), leased("never", 0)};
    change.names = {{"a.dyn", {{1, 60, "\1\2\3\4", "", 1'000'100}, {16, 60, "\1a"}}}};
    auto view = run_task(io, entries.read(wanted)).value();
    ASSERT_TRUE(run_task(io, entries.commit(std::move(view), change)));
    ASSERT_TRUE(run_until(io, [&] { return one.metric(0) == 3 && two.metric(0) == 3; }));

    two.master.keeper.begin();

    ASSERT_TRUE(run_until(io, [&] {
        const auto web = one.catalog.find_service("web");
        return web->instances.size() == 2 && one.metric(0) == 1 && two.metric(0) == 1;
    }));
    // An agent counts a removal when it has the reply, which follows the change.
    ASSERT_TRUE(run_until(io, [&] { return one.metric(1) + two.metric(1) >= 2; }));
    for (auto* agent : {&one, &two}) run_task(io, agent->client.sync("/")).value();
    EXPECT_EQ(one.metric(1), 0);
    EXPECT_EQ(two.metric(1), 2);
    view = run_task(io, entries.read(wanted)).value();
    EXPECT_EQ(view.names.at("a.dyn").name.records.size(), 1U);
}

TEST(LeaseReaper, of_a_master_that_is_a_day_ahead_gives_each_lease_its_whole_time) {
    coord::RunningCore core(quick_core());
    boost::asio::io_context io;
    Reaping agent(io, core);
    agent.master.booted_ms += 86'400'000;
    agent.master.keeper.begin();
    DynamicEntries entries(agent.client, agent.catalog, agent.names);
    const auto read = [&] { return run_task(io, entries.read({{"web"}, {"a.dyn"}})).value(); };
    DynamicChange change;
    change.put = {{leased("w1", 4'600'000), {3'600'000}}};
    change.names = {{"a.dyn", {{1, 60, "\1\2\3\4", "", 4'600'000, {3'600'000}}}}};
    ASSERT_TRUE(run_task(io, entries.commit(read(), change)));

    ASSERT_TRUE(run_until(io, [&] {
        const auto view = read();
        return view.services.at("web").at(0).record.deadline.at &&
               view.names.at("a.dyn").name.records.at(0).deadline.at;
    }));
    EXPECT_EQ(agent.metric(1), 0);

    agent.master.skipped += std::chrono::hours(1);
    EXPECT_TRUE(run_until(io, [&] { return agent.metric(1) == 2; }));
}

TEST(LeaseReaper, finds_the_leases_that_a_saved_catalog_had_already) {
    boost::asio::io_context io;
    coord::Client unused(io, {.connect = "127.0.0.1:1", .resume = {}});
    DeadlineMaster master(unused);
    LeaseReaper reaper(unused, master.keeper);
    auto web = std::make_shared<catalog::ServiceView>();
    web->name = "web";
    support::edit(*web)->emplace_back(PackedRecord(leased("late", 9'000'000)));

    reaper.publish(support::changed_services({{web, web}}));
    EXPECT_EQ(reaper.metrics().at(0).value, 1);
    reaper.publish(support::changed_services({{web, nullptr}}));
    EXPECT_EQ(reaper.metrics().at(0).value, 0);
}

// Any client may write into a znode, and create children.
TEST(LeaseReaper, is_held_up_by_no_znode) {
    coord::RunningCore core(quick_core());
    boost::asio::io_context io;
    Reaping agent(io, core);
    const auto put = [&](const std::string& path, const std::string& data) {
        return bool(run_task(io, agent.client.create(path, data, coord::CreateMode::persistent)));
    };
    const DynamicName leased{"", {{1, 60, "\1\2\3\4", "", 1'000'100}}};
    const DynamicName late{"", {{1, 60, "\1\2\3\4", "", std::numeric_limits<std::int64_t>::max()}}};
    ASSERT_TRUE(put("/roster/dns/a", encode(leased)));
    ASSERT_TRUE(put("/roster/dns/a/child", ""));
    ASSERT_TRUE(put("/roster/dns/b", encode(leased)));
    ASSERT_TRUE(put("/roster/dns/late", encode(late)));
    ASSERT_TRUE(run_until(io, [&] { return agent.metric(0) == 3; }));

    agent.master.keeper.begin();

    ASSERT_TRUE(run_until(io, [&] { return agent.metric(1) == 2; }));
    EXPECT_EQ(run_task(io, agent.client.get_data("/roster/dns/a")).value().data, "");
    EXPECT_FALSE(run_task(io, agent.client.get_data("/roster/dns/b")));
    EXPECT_EQ(agent.metric(0), 1) << "the later lease stays";
}

}  // namespace
}  // namespace agent::dns_updates
