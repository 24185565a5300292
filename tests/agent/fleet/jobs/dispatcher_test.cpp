#include "agent/fleet/jobs/dispatcher.hpp"

#include "tests/agent/fleet/jobs/order_rig.hpp"
#include "tests/support/faulty_link.hpp"

#include <gtest/gtest.h>

namespace agent::jobs {
namespace {

class OrderDispatcher : public OrderRig {
protected:
    struct Master {
        Master(coord::Client& client, std::int64_t fence) : board(client, [] { return 0; }) {
            board.subscribe([this] { dispatcher->wake(); });
            board.start();
            dispatcher.emplace(client,
                               board,
                               coord::Zxid{fence},
                               DispatcherOptions{[](const auto&) { return Presence::there; },
                                                 [] { return true; },
                                                 [] { return 0; }});
        }
        Board board;
        std::optional<Dispatcher> dispatcher;
    };

    void report_done(const std::string& host) {
        auto turn = turn_of(host);
        turn.state = TurnState::done;
        put(turn_path(host, 1), encode(turn));
    }
    void place(const Order& order) {
        for (const auto& host : order.hosts) put(offers_path(host), offering_restart());
        create(order_path(1), encode(order));
    }
};

TEST_F(OrderDispatcher, an_earlier_master_gives_no_turn_once_a_later_one_has_begun) {
    const Master earlier(connect(), 1);
    place(order_for({"a", "b"}, 1));
    ASSERT_TRUE(await_state("a", TurnState::ordered));
    put("/roster/orders", R"({"fence":2})");  // A later master takes over, and then does nothing.
    report_done("a");
    ASSERT_TRUE(
        await([&] { return earlier.board.ledger().find(1)->state_of("a") == TurnState::done; }));

    const Master latest(connect(), 3);

    ASSERT_TRUE(await_state("b", TurnState::ordered));
    EXPECT_EQ(turn_of("a").fence, 1);
    EXPECT_EQ(turn_of("b").fence, 3);
}

TEST_F(OrderDispatcher, a_thousand_hosts_get_one_turn_each_over_a_link_that_breaks) {
    coord::FaultyLink link(io, core.port());
    const Master master(connect(link.address()), 1);
    ASSERT_TRUE(await([&] { return master.board.is_synced(); }));
    auto order = order_for({});
    for (int i = 0; i < 1000; ++i) order.hosts.push_back("host" + std::to_string(i));
    link.cut_after(30'000);

    create(order_path(1), encode(order));

    ASSERT_TRUE(await([&] {
        return master.board.ledger().find(1) != nullptr &&
               !master.board.ledger().find(1)->is_running();
    }));
    const auto& turns = master.board.ledger().find(1)->turns;
    EXPECT_EQ(turns.size(), 1000U);
    for (const auto& [host, turn] : turns) EXPECT_EQ(turn.version, 0) << host;
    EXPECT_GT(link.accepted(), 1U);
}

}  // namespace
}  // namespace agent::jobs
