#include "coord/recipe/ensemble_clock.hpp"

#include "tests/support/run_until.hpp"
#include "tests/support/running_core.hpp"

#include <gtest/gtest.h>

#include <atomic>

namespace coord {
namespace {

using std::chrono_literals::operator""h;
using std::chrono_literals::operator""s;

constexpr std::int64_t noon_ms = 1'769'000'000'000;

class EnsembleClockTest : public testing::Test {
protected:
    EnsembleClockTest() {
        const auto since_boot = [] { return std::chrono::steady_clock::now().time_since_epoch(); };
        clock_.emplace(
            client_, "/roster/clock", [this] { return own_ms_; }, since_boot);
        client_.start();
    }
    ~EnsembleClockTest() override {
        clock_->stop();
        client_.abandon();
    }
    ServerOptions at_noon() {
        ServerOptions options;
        options.wall_clock_ms = [this] { return core_ms_.load(); };
        return options;
    }
    static ClientOptions options_of(const RunningCore& core) {
        ClientOptions options;
        options.connect = "127.0.0.1:" + std::to_string(core.port());
        return options;
    }
    void look() {
        clock_->look();
        ASSERT_TRUE(run_until(io_, [this] { return clock_->is_known(); }));
    }

    // As many times as a new difference needs.
    void confirm() {
        for (int i = 0; i < 5; ++i) {
            clock_->look();
            ASSERT_TRUE(run_task(io_, client_.sync("/")));
        }
        ASSERT_TRUE(run_task(io_, client_.sync("/")));
    }

    std::atomic<std::int64_t> core_ms_{noon_ms};
    std::int64_t own_ms_ = noon_ms;
    RunningCore core_{at_noon()};
    boost::asio::io_context io_;
    Client client_{io_, options_of(core_)};
    std::optional<EnsembleClock> clock_;
};

TEST_F(EnsembleClockTest, has_the_time_of_the_core_when_this_hosts_is_wrong) {
    own_ms_ = noon_ms + std::chrono::milliseconds(25h).count();
    EXPECT_FALSE(clock_->is_known());
    EXPECT_EQ(clock_->now_ms(), own_ms_);

    look();

    EXPECT_NEAR(static_cast<double>(clock_->now_ms()), noon_ms, 60'000);
    EXPECT_EQ(std::chrono::round<std::chrono::hours>(clock_->ahead()), 25h);
}

TEST_F(EnsembleClockTest, goes_on_when_somebody_sets_this_hosts) {
    look();
    EXPECT_EQ(clock_->ahead(), 0s);

    own_ms_ -= std::chrono::milliseconds(3h).count();

    EXPECT_NEAR(static_cast<double>(clock_->now_ms()), noon_ms, 60'000);
    EXPECT_EQ(clock_->ahead(), 0s) << "the core's clock may take the same step";
    confirm();
    EXPECT_EQ(std::chrono::round<std::chrono::hours>(clock_->ahead()), -3h);
}

TEST_F(EnsembleClockTest, notices_by_itself_that_all_clocks_have_stepped) {
    constexpr auto step_ms = std::chrono::milliseconds(3h).count();
    look();

    own_ms_ += step_ms;
    core_ms_ += step_ms;

    EXPECT_TRUE(run_until(io_, [this] {
        EXPECT_EQ(clock_->ahead(), 0s);
        return clock_->now_ms() > noon_ms + step_ms / 2;
    }));
}

TEST_F(EnsembleClockTest, is_this_hosts_if_the_core_refuses_to_tell) {
    ASSERT_TRUE(run_task(io_, client_.ensure_path("/roster")));
    std::vector<Op> ops{
        CreateOp{"/roster/clock", "", CreateMode::persistent, {{perm::read, {"world", "anyone"}}}}};
    ASSERT_EQ(run_task(io_, client_.multi(std::move(ops)))->first_error(), Errc::ok);
    own_ms_ = 5000;

    look();

    EXPECT_LT(clock_->now_ms(), 100'000);
}

}  // namespace
}  // namespace coord
