#include "http/server/workers.hpp"

#include <gtest/gtest.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <stdexcept>

namespace http {
namespace {

struct WorkersTest : testing::Test {
    void spawn(std::function<coord::Task<void>()> task) {
        coord::spawn(io, "test", std::move(task));
    }

    boost::asio::io_context io;
    Workers workers{io, std::chrono::seconds(0)};
};

TEST_F(WorkersTest, do_short_work_on_the_callers_thread) {
    Workers patient(io, std::chrono::hours(1));
    patient.start(1);
    std::thread::id where;
    const Workers::Step step = [&] {
        where = std::this_thread::get_id();
        return true;
    };
    spawn([&] { return patient.run(step); });
    io.run();

    EXPECT_EQ(where, std::this_thread::get_id());
}

// The first job ends only after the second, and there is one thread.
TEST_F(WorkersTest, let_a_new_job_pass_a_long_one) {
    workers.start(1);
    std::atomic<bool> is_short_done = false;
    std::thread::id where;
    const Workers::Step long_step = [&] { return is_short_done.load(); };
    const Workers::Step short_step = [&] {
        where = std::this_thread::get_id();
        return true;
    };
    spawn([&] { return workers.run(long_step); });
    spawn([&]() -> coord::Task<void> {
        co_await workers.run(short_step);
        is_short_done = true;
    });
    io.run();

    EXPECT_TRUE(is_short_done);
    EXPECT_NE(where, std::this_thread::get_id());
}

// A half-done job holds memory. Each step here takes a whole turn.
TEST_F(WorkersTest, finish_a_few_long_jobs_before_they_go_on_with_the_others) {
    constexpr int steps_of_a_job = 6;
    std::array<int, 20> steps_done{};
    std::ptrdiff_t most_half_done = 0;
    const auto do_step = [&](int& done) {
        const auto end = Workers::Clock::now() + std::chrono::milliseconds(1);
        while (Workers::Clock::now() < end) std::this_thread::yield();
        const auto half_done = std::ranges::count_if(
            steps_done, [](int steps) { return steps > 1 && steps < steps_of_a_job; });
        most_half_done = std::max(most_half_done, half_done);
        return ++done == steps_of_a_job;
    };
    workers.start(1);
    for (int& done : steps_done) {
        spawn([&]() -> coord::Task<void> {
            const Workers::Step step = [&] { return do_step(done); };
            co_await workers.run(step);
        });
    }
    io.run();

    EXPECT_EQ(std::ranges::count(steps_done, steps_of_a_job), std::ssize(steps_done));
    EXPECT_LE(most_half_done, 4);
}

TEST_F(WorkersTest, make_a_result_once_for_all_who_wait_and_tell_its_maker_of_a_failure) {
    workers.start(2);
    int made = 0;
    int failed = 0;
    int ended = 0;
    std::atomic<int> asked = 0;
    const Workers::Step step = [&] {
        if (asked == 5) throw std::runtime_error("failed");
        return false;
    };
    const std::function<coord::Task<void>()> make = [&] {
        ++made;
        return workers.run(step);
    };
    for (int caller = 0; caller < 5; ++caller) {
        spawn([&]() -> coord::Task<void> {
            ++asked;
            try {
                co_await workers.run_once(&made, make);
            } catch (const std::runtime_error&) {
                ++failed;
            }
            ++ended;
        });
    }
    io.run();

    EXPECT_EQ(std::tuple(made, failed, ended), std::tuple(1, 1, 5));
}

}  // namespace
}  // namespace http
