#include "agent/cluster/deadlines/deadline_keeper.hpp"

#include "agent/base/model/field_reader.hpp"
#include "tests/support/deadline_master.hpp"
#include "tests/support/run_until.hpp"
#include "tests/support/running_core.hpp"

#include <gtest/gtest.h>

namespace agent::deadlines {
namespace {

using std::chrono_literals::operator""h;
using std::chrono_literals::operator""min;
using coord::run_task;
using coord::run_until;

// Two agents that may be the master, and one record that lasts an hour.
class DeadlineKeeperTest : public testing::Test {
protected:
    DeadlineKeeperTest() {
        client.start();
        second.skipped = 500h;
        first.keeper.begin();
    }
    ~DeadlineKeeperTest() override {
        first.keeper.stop();
        second.keeper.stop();
        client.abandon();
    }

    coord::Task<bool> judge(Judge is_over) {
        has_ended = is_over(until_ms, deadline);
        ++reviews;
        co_return true;
    }
    // Returns whether the record has ended.
    bool review(DeadlineMaster& master) {
        const auto before = reviews;
        master.keeper.watch("/record",
                            [this](const auto&, const auto& is_over) { return judge(is_over); });
        EXPECT_TRUE(run_until(io, [&] { return reviews > before; }));
        return has_ended;
    }
    void pass(std::chrono::milliseconds time) {
        run_task(io, client.sync("/")).value();
        first.skipped += time;
        second.skipped += time;
    }
    std::optional<ClusterTime> read_stored() {
        const auto znode = run_task(io, client.get_data("/roster/deadlines/elapsed"));
        return znode ? decode_fields<ClusterTime>(znode->data).value : std::nullopt;
    }

    coord::RunningCore core;
    boost::asio::io_context io;
    coord::Client client{io, {.connect = "127.0.0.1:" + std::to_string(core.port()), .resume = {}}};
    DeadlineMaster first{client};
    DeadlineMaster second{client};
    std::int64_t until_ms = 1;
    Deadline deadline{3'600'000};
    bool has_ended = false;
    int reviews = 0;
};

TEST_F(DeadlineKeeperTest, ends_a_record_by_the_time_since_boot_and_corrects_its_time_of_day) {
    EXPECT_FALSE(review(first));
    const auto before_ms = until_ms;

    first.booted_ms += 86'400'000;
    EXPECT_TRUE(run_until(io, [&] { return until_ms > before_ms + 86'000'000; }));
    pass(55min);
    EXPECT_FALSE(review(first));

    first.booted_ms -= 172'800'000;
    pass(5min);
    EXPECT_TRUE(run_until(io, [&] { return has_ended; }));
}

TEST_F(DeadlineKeeperTest, a_successor_continues_without_the_time_that_had_no_master) {
    review(first);
    pass(40min);
    review(first);
    first.keeper.end();
    pass(10h);

    second.keeper.begin();

    EXPECT_FALSE(review(second));
    pass(15min);
    EXPECT_FALSE(review(second));
    pass(5min);
    EXPECT_TRUE(review(second));
}

TEST_F(DeadlineKeeperTest, stores_the_time_only_while_something_has_a_deadline) {
    pass(1h);
    EXPECT_FALSE(read_stored());

    review(first);
    const auto begun = read_stored().value();
    pass(1min);
    EXPECT_TRUE(run_until(io, [&] { return read_stored() >= begun + 1min; }));
}

TEST_F(DeadlineKeeperTest, repeats_a_review_that_has_failed) {
    int attempts = 0;
    first.keeper.watch("/failing",
                       [&attempts](auto, auto) -> coord::Task<bool> { co_return ++attempts > 1; });

    EXPECT_FALSE(review(first)) << "it holds up no other review";
    EXPECT_TRUE(run_until(io, [&] { return attempts == 2; }));
}

}  // namespace
}  // namespace agent::deadlines
