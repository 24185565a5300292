#include "http/server/workers.hpp"

#include <gtest/gtest.h>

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
