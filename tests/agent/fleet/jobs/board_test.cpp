#include "agent/fleet/jobs/board.hpp"

#include "tests/agent/fleet/jobs/order_rig.hpp"

#include <gtest/gtest.h>

namespace agent::jobs {
namespace {

using OrderBoard = OrderRig;

TEST_F(OrderBoard, a_change_wakes_those_who_wait_for_it) {
    Board board(connect(), [] { return 0; });
    board.start();
    ASSERT_TRUE(await([&] { return board.is_synced(); }));
    const auto before = board.ledger().stamp();
    bool is_woken = false;
    const std::function<bool()> has_order = [&] { return board.ledger().find(1) != nullptr; };
    coord::spawn(io, "wait", [&]() -> coord::Task<void> {
        is_woken = co_await board.wait(has_order, std::chrono::hours(1));
    });

    create(order_path(1), encode(order_for({"a"})));

    EXPECT_TRUE(await([&] { return is_woken; }));
    EXPECT_EQ(board.own(before), before);
    EXPECT_EQ(board.own(board.ledger().stamp() + 1), 0U);
    EXPECT_EQ(board.own(17), 0U);
}

TEST_F(OrderBoard, progress_of_a_client_is_lost_with_its_session) {
    Board board(client, [] { return 0; });
    board.start();
    auto& worker = connect();
    ASSERT_TRUE(run(worker.ensure_path("/roster/progress")));
    ASSERT_TRUE(run(worker.create("/roster/progress/import", "40", coord::CreateMode::ephemeral)));
    ASSERT_TRUE(await([&] { return !board.ledger().progress().empty(); }));

    coord::run_task(io, worker.close(coord::test_patience));

    EXPECT_TRUE(await([&] {
        return board.ledger().progress().begin()->second.value.state == ProgressState::lost;
    }));
}

}  // namespace
}  // namespace agent::jobs
