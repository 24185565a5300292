#include "coord/base/loop.hpp"

#include "coord/base/async.hpp"
#include "coord/base/awaited.hpp"
#include "tests/support/run_until.hpp"

#include <boost/asio/io_context.hpp>
#include <gtest/gtest.h>

#include <chrono>
#include <memory>
#include <optional>
#include <vector>

namespace coord {
namespace {

class LoopTest : public testing::Test {
protected:
    static constexpr std::chrono::milliseconds moment{5};
    static constexpr std::chrono::hours ages{1};

    void settle() {
        io.restart();
        io.poll();
    }
    // A step that waits for end_step().
    Task<void> wait_for_end(Loop::Run run) {
        ++steps;
        end = std::make_unique<Awaited<bool>>(io);
        co_await end->wait();
        runs_had_ended.push_back(run.has_ended());
    }
    void end_step() {
        end->set(true);
        settle();
    }

    boost::asio::io_context io;
    int steps = 0;
    std::unique_ptr<Awaited<bool>> end;
    std::vector<bool> runs_had_ended;
};

TEST_F(LoopTest, runs_one_step_for_all_wakes_and_none_inside_a_call) {
    Loop loop(io, "test", {}, [this] { ++steps; });
    loop.wake();
    loop.start_asleep();
    settle();
    EXPECT_EQ(steps, 0);

    loop.wake();
    loop.wake();
    EXPECT_EQ(steps, 0);
    settle();
    EXPECT_EQ(steps, 1);
}

TEST_F(LoopTest, a_wake_during_a_step_causes_another_after_its_end) {
    Loop loop(io, "test", {}, [this](const auto& run) { return wait_for_end(run); });
    loop.start();
    settle();
    loop.wake();
    settle();
    EXPECT_EQ(steps, 1);

    end_step();
    EXPECT_EQ(steps, 2);
    end_step();
    EXPECT_EQ(steps, 2);
}

TEST_F(LoopTest, the_earliest_wake_counts_and_its_step_takes_the_others_back) {
    Loop loop(io, "test", {}, [this] { ++steps; });
    loop.start_asleep();
    loop.wake_after(ages);
    loop.wake_after(moment);
    loop.wake_after(2 * ages);

    io.run();

    EXPECT_EQ(steps, 1);
}

TEST_F(LoopTest, repeats_by_itself_until_it_is_stopped) {
    std::optional<Loop> loop;
    loop.emplace(io, "test", LoopTimes{.every = moment}, [&] {
        if (++steps == 3) loop->stop();
    });
    const auto began = std::chrono::steady_clock::now();
    loop->start();

    io.run();

    EXPECT_EQ(steps, 3);
    EXPECT_GE(std::chrono::steady_clock::now() - began, 2 * moment);
}

TEST_F(LoopTest, a_wake_does_not_shorten_the_pace_or_a_rest_but_a_new_start_does) {
    Loop loop(io, "test", {.pace = ages}, [this] { ++steps; });
    loop.start();
    settle();
    loop.wake();
    settle();
    EXPECT_EQ(steps, 1);

    loop.stop();
    loop.start();
    loop.rest(ages);
    settle();
    EXPECT_EQ(steps, 1);

    loop.stop();
    loop.start();
    settle();
    EXPECT_EQ(steps, 2);
}

TEST_F(LoopTest, retries_with_pauses_that_double_until_a_step_succeeds) {
    std::optional<Loop> loop;
    loop.emplace(io, "test", LoopTimes{.retry = {moment, ages}}, [&] {
        if (++steps <= 3) loop->retry();
    });
    const auto began = std::chrono::steady_clock::now();
    loop->start();

    io.run();

    EXPECT_EQ(steps, 4);
    EXPECT_GE(std::chrono::steady_clock::now() - began, (1 + 2 + 4) * moment);
}

TEST_F(LoopTest, the_step_of_an_earlier_run_knows_that_and_ends_before_the_next_begins) {
    Loop loop(io, "test", {}, [this](const auto& run) { return wait_for_end(run); });
    loop.start();
    settle();
    loop.stop();
    loop.start();
    settle();
    EXPECT_EQ(steps, 1);

    end_step();
    end_step();

    EXPECT_EQ(runs_had_ended, (std::vector{true, false}));
}

TEST_F(LoopTest, may_be_destroyed_during_a_step_or_just_before_one) {
    std::optional<Loop> loop;
    const auto step = [this](const auto& run) { return wait_for_end(run); };
    loop.emplace(io, "test", LoopTimes{.every = moment}, step).start();
    settle();
    loop.emplace(io, "test", LoopTimes{}, step).start();
    loop.reset();

    end_step();
    io.restart();
    io.run();

    EXPECT_EQ(steps, 1);
    EXPECT_EQ(runs_had_ended, std::vector{true});
}

}  // namespace
}  // namespace coord
