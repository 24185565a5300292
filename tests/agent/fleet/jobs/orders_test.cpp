#include "agent/fleet/jobs/orders.hpp"

#include "agent/fleet/jobs/board.hpp"
#include "tests/agent/fleet/jobs/order_rig.hpp"

#include <gtest/gtest.h>

namespace agent::jobs {
namespace {

class OrdersTest : public OrderRig {
protected:
    // A server with the host "a" in its catalog.
    Orders& start_server(bool is_server = true) {
        auto& made = servers.emplace_back(
            connect(),
            catalog,
            OrdersOptions{"b", is_server, [this] { return is_guarded; }, [] { return 0; }});
        made.start();
        made.publish(everything);
        return made;
    }
    void
    add_node(const std::string& name, const std::string& version, const std::string& raft_id = {}) {
        auto node = test_node(name);
        node.version = version;
        node.raft_id = raft_id;
        create(node_path(name), encode(node));
        ASSERT_TRUE(await([&] { return catalog.find_node(name) != nullptr; }));
        everything.nodes.push_back({nullptr, catalog.find_node(name)});
    }
    void SetUp() override {
        catalog.start();
        catalog.set_connected(true);
        everything.synced = everything.connected = true;
        add_node("a", "0.3.0");
    }

    const Placement restart{order_for({}), {{"all"}}};
    bool is_guarded = true;
    catalog::Catalog catalog{client};
    catalog::Publication everything;
    std::list<Orders> servers;
};

TEST_F(OrdersTest, an_order_reaches_its_host_through_the_master) {
    auto& server = start_server();
    Inbox inbox(client, {"a", [] { return true; }, [] { return ""; }});
    inbox.add("command", performer);
    inbox.offer("command", {{.name = "restart"}});
    inbox.start();
    performer.is_quick = true;
    ASSERT_TRUE(await([&] { return read(offers_path("a")) == offering_restart(); }));
    const auto placed = run(server.place(restart));
    EXPECT_EQ(turn_of("a").state, TurnState::waiting);

    server.begin(coord::Zxid{1});

    EXPECT_TRUE(await([&] { return state_of_order(placed.number) == OrderState::done; }));
    EXPECT_EQ(run(server.cancel(placed.number, "root", {})).refusal, Refusal::conflict);
    EXPECT_EQ(run(server.cancel(9, "root", {})).refusal, Refusal::missing);
    server.stop();
}

TEST_F(OrdersTest, of_two_exclusive_orders_at_once_one_is_placed) {
    auto exclusive = restart;
    exclusive.is_exclusive = true;
    std::multiset<Refusal> refusals;
    const auto place = [&](Orders& server) -> coord::Task<void> {
        refusals.insert((co_await server.place(exclusive)).refusal);
    };

    for (int i = 0; i < 2; ++i) coord::spawn(io, "place", place(start_server()));

    ASSERT_TRUE(await([&] { return refusals.size() == 2; }));
    EXPECT_EQ(refusals, (std::multiset{Refusal::none, Refusal::conflict}));
    EXPECT_EQ(run(servers.front().place(restart)).number, 2U);
}

TEST_F(OrdersTest, a_dry_run_writes_nothing) {
    auto dry = restart;
    dry.targets.is_dry_run = true;

    const auto placed = run(start_server().place(dry));

    EXPECT_EQ(placed.order.hosts, std::vector<std::string>{"a"});
    EXPECT_EQ(read(order_path(1)), "(none)");
}

TEST_F(OrdersTest, orders_are_off_where_others_could_write_them) {
    EXPECT_EQ(start_server().why_off(), "");
    EXPECT_NE(start_server(false).why_off(), "");
    is_guarded = false;
    EXPECT_EQ(run(start_server().place(restart)).refusal, Refusal::off);
    is_guarded = true;

    add_node("old", "0.1.0", "00000000000000aa");

    EXPECT_EQ(run(start_server().place(restart)).refusal, Refusal::off);
}

}  // namespace
}  // namespace agent::jobs
