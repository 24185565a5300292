#include "http/server/throttle.hpp"

#include <gtest/gtest.h>

#include <chrono>
#include <map>
#include <memory>
#include <string>
#include <vector>

namespace http {
namespace {

class ThrottleTest : public testing::Test {
protected:
    static Principal caller(const std::string& address) {
        Principal who;
        who.caller.address = address;
        who.from = std::make_shared<const agent::rights::Permissions>(
            agent::config::AccessControl::off,
            std::vector<agent::config::Grant>(),
            0,
            std::map<std::string, unsigned>{{"10.0.0.7", 2}});
        return who;
    }
    coord::Task<void> write(Principal who, std::size_t bytes) {
        auto turn = co_await throttle.take_turn(who, bytes, Throttle::Clock::time_point::max());
        order += who.caller.address;
        turns.push_back(std::move(turn));
    }
    void run() {
        io.restart();
        io.poll();
    }

    boost::asio::io_context io;
    Throttle throttle{io};
    std::vector<Throttle::Turn> turns;
    std::string order;
    Throttle::Clock::time_point now{std::chrono::hours(1)};
};

TEST_F(ThrottleTest, lets_callers_take_turns) {
    for (const auto* address : {"a", "a", "a", "a", "b"})
        coord::spawn(io, "write", write(caller(address), Throttle::write_bytes_max));
    run();
    EXPECT_EQ(order, "a");
    while (!turns.empty()) {
        turns.clear();
        run();
    }
    EXPECT_EQ(order, "aabaa");
}

TEST_F(ThrottleTest, delays_and_then_refuses_only_a_caller_with_a_limit) {
    int at_once = 0;
    int delayed = 0;
    for (int i = 0; i < 100; ++i) {
        const auto wait = throttle.count(caller("10.0.0.7"), Urgency::other, 0, now);
        if (wait) ++(wait->count() == 0 ? at_once : delayed);
        EXPECT_EQ(throttle.count(caller("10.0.0.7"), Urgency::urgent, 0, now),
                  Throttle::Clock::duration());
        EXPECT_EQ(throttle.count(caller("other"), Urgency::data, 0, now),
                  Throttle::Clock::duration());
    }
    EXPECT_EQ(at_once, 2);
    EXPECT_EQ(delayed, 10);
    EXPECT_EQ(throttle.count(caller("10.0.0.7"), Urgency::other, 0, now + std::chrono::seconds(6)),
              Throttle::Clock::duration());
}

TEST(Urgency, is_highest_for_health_drains_and_renewals) {
    Request request;
    request.method = "PUT";
    for (const auto* pattern : {"/v1/agent/check/fail/",
                                "/v1/agent/maintenance",
                                "/v1/roster/drain/",
                                "/v1/session/renew/"})
        EXPECT_EQ(urgency_of(pattern, request), Urgency::urgent) << pattern;
    EXPECT_EQ(urgency_of("/v1/txn", request), Urgency::data);
    request.target.query = {{"acquire", "id"}};
    EXPECT_EQ(urgency_of("/v1/kv/", request), Urgency::other);
    request.target.query = {{"release", "id"}};
    EXPECT_EQ(urgency_of("/v1/kv/", request), Urgency::urgent);
}

}  // namespace
}  // namespace http
