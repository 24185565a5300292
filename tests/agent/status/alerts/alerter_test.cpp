#include "agent/status/alerts/alerter.hpp"

#include "tests/support/running_agent.hpp"

#include <gtest/gtest.h>

namespace agent::alerts {
namespace {

using coord::run_until;

// Each review takes a second of its clock.
class AlerterTest : public testing::Test {
protected:
    AlerterTest() {
        store.subscribe([this](const auto& read) { alerter.publish(*read); });
        store.start();
        client.start();
        seen.core.is_reachable = true;
    }
    ~AlerterTest() override {
        alerter.end();
        store.stop();
        client.abandon();
    }

    void begin() {
        const auto fence = coord::Zxid{static_cast<std::int64_t>(client.last_zxid()) + 1};
        store.begin(fence);
        alerter.begin(fence);
    }
    bool review_often() {
        const auto until = now + std::chrono::seconds(20);
        return run_until(io, [&] { return now >= until; });
    }
    [[nodiscard]] const std::vector<bulletins::Alert>& written() const {
        return store.now().alerts.alerts;
    }

    coord::RunningCore core{quick_core()};
    boost::asio::io_context io;
    coord::Client client{io, {.connect = address_of(core), .resume = {}}};
    bulletins::BulletinStore store{client, "host1"};
    Alerts alerts{io, host::linux_programs(), {{"/usr/bin/true"}}};
    overview::Overview seen;
    std::chrono::steady_clock::time_point now;
    Alerter alerter{io,
                    store,
                    alerts,
                    {.look =
                         [this] {
                             now += std::chrono::seconds(1);
                             return seen;
                         },
                     .clock_ms = [] { return 1000; },
                     .pause = std::chrono::milliseconds(5),
                     .now = [this] { return now; }}};
};

TEST_F(AlerterTest, tells_a_problem_once_and_its_end_across_a_change_of_the_master) {
    seen.wrong = {{.name = "web", .level = overview::Level::down}};
    begin();
    ASSERT_TRUE(run_until(io, [&] { return !written().empty() && written()[0].is_told; }));

    alerter.end();
    begin();
    ASSERT_TRUE(review_often());
    seen.wrong.clear();
    seen.core.is_reachable = false;
    ASSERT_TRUE(review_often());
    EXPECT_EQ(alerts.metrics().at(0).value, 1) << "without the core, nothing is known";

    seen.core.is_reachable = true;
    ASSERT_TRUE(run_until(io, [&] { return written().empty(); }));
    EXPECT_EQ(alerts.metrics().at(0).value, 2);
}

TEST_F(AlerterTest, a_master_that_comes_back_remembers_what_it_could_not_write) {
    seen.wrong = {{.name = "web", .level = overview::Level::down}};
    alerter.begin(coord::Zxid{1});  // The store writes nothing.
    ASSERT_TRUE(run_until(io, [&] { return alerts.metrics().at(0).value == 1; }));

    alerter.end();
    begin();

    ASSERT_TRUE(run_until(io, [&] { return !written().empty() && written()[0].is_told; }));
    EXPECT_EQ(alerts.metrics().at(0).value, 1);
}

}  // namespace
}  // namespace agent::alerts
