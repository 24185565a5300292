#include "agent/fleet/jobs/ledger.hpp"

#include "tests/agent/fleet/jobs/model_tree.hpp"

#include <gtest/gtest.h>

namespace agent::jobs {
namespace {

TEST(OrderLedger, turns_may_be_read_before_their_order) {
    Ledger ledger;

    ledger.put({turn_path("a", 1), encode(Turn{.step = "run", .state = TurnState::done}), {}});
    EXPECT_EQ(ledger.find(1), nullptr);
    ledger.put({order_path(1), encode(order_for({"a", "b"})), {}});

    EXPECT_EQ(ledger.find(1)->state_of("a"), TurnState::done);
    EXPECT_EQ(ledger.find(1)->state_of("b"), TurnState::waiting);
}

TEST(OrderLedger, a_report_that_makes_no_sense_is_an_unknown_result) {
    Ledger ledger;
    ledger.put({order_path(1), encode(order_for({"a"})), {}});

    for (const auto* report : {"\xFF", R"({"state":"waiting"})", R"({"state":"fine"})"}) {
        EXPECT_NE(ledger.put({turn_path("a", 1), report, {}}), "");
        EXPECT_EQ(ledger.find(1)->state_of("a"), TurnState::unknown);
    }
}

TEST(OrderLedger, progress_that_goes_without_a_result_is_lost_for_an_hour) {
    Ledger ledger;
    ledger.put({"/roster/progress/import@a", "40 copying", {}});
    ledger.put({"/roster/progress/export", "100", {}});

    ledger.remove("/roster/progress/import@a", 5);
    ledger.remove("/roster/progress/export", 5);
    ledger.forget(3'599'999);

    EXPECT_EQ(ledger.progress().at({"import", "a"}).value,
              (Progress{ProgressState::lost, 40, "copying"}));
    EXPECT_EQ(ledger.progress().at({"export"}).value.state, ProgressState::done);
    ledger.forget(3'600'005);
    EXPECT_TRUE(ledger.progress().empty());
}

TEST(OrderLedger, progress_has_a_limit) {
    Ledger ledger;
    for (std::size_t i = 0; i <= progress_max; ++i)
        ledger.put({"/roster/progress/" + std::to_string(i), "1", {}});

    EXPECT_EQ(ledger.progress().size(), progress_max);
    EXPECT_EQ(ledger.put({"/roster/progress/1", "2", {}}), "");
}

}  // namespace
}  // namespace agent::jobs
