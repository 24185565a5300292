#include "modules/fleet/shares/worker.hpp"

#include "tests/modules/fleet/shares/with_core.hpp"

namespace agent::shares {
namespace {

// Its programs end only when the test says so.
struct Hand {
    Hand(coord::Client& client, std::uint32_t parts)
        : worker(client,
                 {"index", parts},
                 {.start = [this](Part part, coord::Zxid) { running.insert(part); },
                  .stop = [this](Part part) { told_to_stop.insert(part); },
                  .kill_all = [] {},
                  .allow_until = [](auto) {}}) {
        coord::spawn(client.io(), "work", [this]() -> coord::Task<void> {
            outcome = co_await worker.run();
        });
    }
    void end(Part part, bool is_done) {
        running.erase(part);
        worker.ended(part, is_done);
    }

    Parts running;
    Parts told_to_stop;
    std::optional<coord::Error> outcome;
    Worker worker;
};

using ShareWorker = WithCore;

TEST_F(ShareWorker, hands_a_part_over_and_ends_when_all_are_done) {
    Hand first(connect(), 2);
    ASSERT_TRUE(coord::run_until(io, [&] { return first.running.size() == 2; }));
    Hand second(connect(), 2);
    ASSERT_TRUE(coord::run_until(io, [&] { return first.told_to_stop == Parts{1}; }));
    EXPECT_TRUE(second.running.empty());

    first.end(1, false);
    ASSERT_TRUE(coord::run_until(io, [&] { return second.running == Parts{1}; }));
    first.end(0, true);
    second.end(1, true);

    ASSERT_TRUE(coord::run_until(io, [&] { return first.outcome && second.outcome; }));
    EXPECT_FALSE(*first.outcome);
    EXPECT_FALSE(*second.outcome);
}

TEST_F(ShareWorker, leaves_only_when_its_programs_have_ended) {
    Hand hand(connect(), 1);
    ASSERT_TRUE(coord::run_until(io, [&] { return !hand.running.empty(); }));

    hand.worker.stop();
    EXPECT_EQ(hand.told_to_stop, Parts{0});
    EXPECT_TRUE(run(clients.front().exists("/roster/shares/index/parts/0")));
    hand.end(0, false);

    ASSERT_TRUE(coord::run_until(io, [&] { return hand.outcome.has_value(); }));
    EXPECT_FALSE(run(clients.front().exists("/roster/shares/index")));
}

}  // namespace
}  // namespace agent::shares
