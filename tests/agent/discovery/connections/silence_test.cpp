#include "agent/discovery/connections/silence.hpp"

#include "tests/support/publications.hpp"

#include <gtest/gtest.h>

namespace agent::connections {
namespace {

using std::chrono_literals::operator""ms;
using std::chrono_literals::operator""s;

class SilenceTest : public testing::Test {
protected:
    using Outcome = Silence::Outcome;
    using Endpoints = std::set<host::Endpoint>;

    SilenceTest() { serve({7, 8}); }

    static host::Endpoint on(unsigned host) {
        return {boost::asio::ip::address_v4(0x0A00'0000 + host), 8080};
    }
    void serve(const std::vector<unsigned>& hosts, const std::string& service = "web") {
        std::vector<support::Instance> instances;
        instances.reserve(hosts.size());
        for (const auto host : hosts)
            instances.push_back({support::make_node("host" + std::to_string(host),
                                                    on(host).address().to_string())});
        auto step = support::publication(1);
        step.services.push_back({nullptr, support::make_service(service, instances)});
        silence.publish(step, now);
    }
    Silence::Steps look() {
        auto steps = silence.judge({now, peers, has_containers});
        take_change();
        return steps;
    }
    void take_change() {
        if (const auto change = silence.take_change()) silent = change->endpoints;
    }
    // Runs the tests that are due after a pause. Returns the endpoints to close.
    Endpoints test(Outcome outcome, std::chrono::microseconds round_trip = 1ms) {
        now += Silence::pause_when_gone;
        const auto tests = look().tests;
        tested = tests.size();
        if (!tests.empty()) timeout = tests.front().timeout;
        now += 600ms;
        for (const auto& one : tests) silence.report(one.to, outcome, round_trip, now);
        if (hears_meanwhile) peers[on(7)].heard = now - 500ms;
        Endpoints closed;
        for (const auto& [to, since] : look().to_close) closed.insert(to);
        return closed;
    }

    static constexpr Silence::Peer idle{.is_connected = true};
    static constexpr Silence::Peer stuck{.is_connected = true, .retransmits = true};

    Silence::Time now{1000s};
    Silence silence{{.node = "host3", .close_dead = true}};
    std::map<host::Endpoint, Silence::Peer> peers;
    bool has_containers = false;
    bool hears_meanwhile = false;
    Endpoints silent;
    std::size_t tested = 0;
    std::chrono::milliseconds timeout{};
};

TEST_F(SilenceTest, tests_neither_quiet_instances_nor_strangers) {
    peers = {{on(7), idle}, {on(99), stuck}};

    test(Outcome::timed_out);

    EXPECT_EQ(tested, 0U);
    EXPECT_EQ(silence.need(now), Silence::Need::none);
}

TEST_F(SilenceTest, leaves_a_silent_instance_out_until_it_accepts) {
    peers[on(7)] = stuck;
    EXPECT_EQ(test(Outcome::timed_out), Endpoints{on(7)});
    EXPECT_EQ(silent, Endpoints{on(7)});
    peers.clear();

    test(Outcome::refused);
    EXPECT_EQ(silent, Endpoints{on(7)});
    test(Outcome::accepted);
    EXPECT_EQ(silent, Endpoints{});
    test(Outcome::accepted);
    EXPECT_EQ(silence.need(now + 60s), Silence::Need::none);
}

TEST_F(SilenceTest, leaves_an_instance_that_refuses_out_and_closes_nothing) {
    peers[on(7)] = idle;
    ASSERT_EQ(silence.suspect({on(7), on(99)}, false, now).size(), 1U);
    silence.report(on(7), Outcome::refused, 1ms, now);
    EXPECT_EQ(silence.take_change().value().refusing, Endpoints{on(7)});

    EXPECT_EQ(test(Outcome::refused), Endpoints{});
    EXPECT_EQ(silence.problems(now + 15s).size(), 1U);
    test(Outcome::accepted);
    EXPECT_EQ(silence.unreachable(), Endpoints{});
}

TEST_F(SilenceTest, a_guess_counts_only_if_it_is_refused_and_is_no_problem) {
    serve({7, 8, 9});
    ASSERT_EQ(silence.suspect({on(7), on(8)}, true, now).size(), 2U);
    silence.report(on(7), Outcome::refused, 1ms, now);
    silence.report(on(8), Outcome::timed_out, 1ms, now);
    silence.suspect({on(7), on(8)}, false, now);  // These were its own tests.

    test(Outcome::refused);
    EXPECT_EQ(silent, Endpoints{on(7)});
    EXPECT_TRUE(silence.problems(now + 60s).empty());
    silence.forget_guesses();
    test(Outcome::refused);
    EXPECT_EQ(silence.suspects(), Endpoints{});
}

TEST_F(SilenceTest, a_guess_whose_test_was_in_progress_is_forgotten_afterwards) {
    silence.suspect({on(7)}, true, now);
    silence.forget_guesses();
    silence.report(on(7), Outcome::refused, 1ms, now);

    silence.forget_guesses();
    test(Outcome::refused);

    EXPECT_EQ(silent, Endpoints{});
    EXPECT_EQ(silence.suspects(), Endpoints{});
}

TEST_F(SilenceTest, guesses_ever_more_rarely_for_a_program_that_fails_all_day) {
    int guesses = 0;
    for (const auto end = now + 300s; now < end; now += 100ms)
        guesses += static_cast<int>(silence.guess(on(7).address(), now).size());

    EXPECT_EQ(guesses, 15);
    EXPECT_EQ(silence.guess(on(99).address(), now), Endpoints{});
}

TEST_F(SilenceTest, tests_100_instances_a_second_if_10000_refuse) {
    std::vector<unsigned> hosts;
    Endpoints failed;
    for (unsigned host = 1; host <= 10'000; ++host) {
        hosts.push_back(host);
        failed.insert(on(host));
    }
    serve(hosts);
    const auto count_tests = [&](std::chrono::seconds time) {
        std::size_t count = 0;
        for (const auto end = now + time; now < end; now += 2s) {
            const auto tests = silence.judge({now}).tests;
            for (const auto& one : tests) silence.report(one.to, Outcome::refused, 1ms, now);
            count += tests.size();
        }
        return count;
    };
    EXPECT_EQ(count_tests(10s), 0U) << "no client has failed";

    for (const auto& one : failed)
        for (const auto& test : silence.suspect({one}, false, now))
            silence.report(test.to, Outcome::refused, 1ms, now);
    count_tests(100s);

    EXPECT_LE(count_tests(100s), 10'000U);
}

TEST_F(SilenceTest, a_socket_that_hears_meanwhile_saves_the_instance) {
    peers[on(7)] = stuck;
    hears_meanwhile = true;

    EXPECT_EQ(test(Outcome::timed_out), Endpoints{});
    EXPECT_EQ(tested, 1U);
    EXPECT_EQ(silent, Endpoints{});
}

TEST_F(SilenceTest, closes_nothing_of_the_last_instance) {
    peers = {{on(7), stuck}, {on(8), stuck}};
    EXPECT_EQ(test(Outcome::timed_out), Endpoints{});

    serve({7, 8, 9});

    EXPECT_EQ(test(Outcome::timed_out), (Endpoints{on(7), on(8)}));
}

TEST_F(SilenceTest, closes_idle_connections_as_soon_as_their_instance_is_no_longer_the_last) {
    serve({7});
    peers[on(7)] = stuck;
    for (int round = 0; round < 4; ++round) EXPECT_EQ(test(Outcome::timed_out), Endpoints{});
    peers[on(7)] = idle;

    serve({7, 9});

    EXPECT_EQ(test(Outcome::timed_out), Endpoints{on(7)});
    EXPECT_EQ(test(Outcome::timed_out), Endpoints{});
}

TEST_F(SilenceTest, follows_an_instance_that_went_while_connections_remain) {
    peers[on(7)] = idle;
    serve({8});

    EXPECT_EQ(test(Outcome::accepted), Endpoints{});  // Only its agent has died.
    EXPECT_EQ(test(Outcome::refused), Endpoints{});   // It finishes its requests.
    EXPECT_EQ(test(Outcome::timed_out), Endpoints{on(7)});
    EXPECT_EQ(silent, Endpoints{});
    peers.clear();
    test(Outcome::timed_out);
    EXPECT_EQ(tested, 0U);
    EXPECT_EQ(silence.suspects(), Endpoints{});
}

TEST_F(SilenceTest, seldom_tests_an_instance_that_went_and_lives_on_unless_a_socket_retransmits) {
    peers[on(7)] = idle;
    serve({8});
    std::size_t tests = 0;
    for (unsigned i = 0; i < 2 * Silence::frequent_tests_max; ++i) {
        test(Outcome::accepted);
        tests += tested;
    }
    EXPECT_EQ(tests, Silence::frequent_tests_max);

    now += Silence::pause_while_it_lives;
    test(Outcome::accepted);
    EXPECT_EQ(tested, 1U);
    peers[on(7)] = stuck;
    EXPECT_EQ(test(Outcome::timed_out), Endpoints{on(7)});
}

TEST_F(SilenceTest, a_look_from_before_an_instance_went_does_not_count) {
    serve({8});

    silence.judge({.at = now - 1ms});

    EXPECT_EQ(silence.suspects(), Endpoints{on(7)});
}

TEST_F(SilenceTest, asks_ever_more_rarely_for_sockets_that_stay) {
    peers[on(7)] = idle;
    serve({8});

    std::size_t requests = 0;
    for (int i = 0; i < 20; ++i) requests += test(Outcome::timed_out).size();

    EXPECT_EQ(requests, 5U);
}

TEST_F(SilenceTest, tests_once_for_containers_whose_sockets_it_cannot_see) {
    has_containers = true;
    serve({8});

    EXPECT_EQ(test(Outcome::timed_out), Endpoints{on(7)});
    test(Outcome::timed_out);
    EXPECT_EQ(tested, 0U);
}

// It may have only UDP, and would then never accept a test.
TEST_F(SilenceTest, keeps_an_instance_that_returns_during_a_test) {
    has_containers = true;
    serve({8});
    ASSERT_EQ(look().tests.size(), 1U);

    serve({7, 8});
    silence.report(on(7), Outcome::refused, 1ms, now);

    EXPECT_EQ(silence.unreachable(), Endpoints{});
}

TEST_F(SilenceTest, closes_nothing_of_an_instance_that_returns_during_a_test) {
    peers[on(7)] = idle;
    serve({8});
    ASSERT_EQ(look().tests.size(), 1U);

    serve({7, 8});
    silence.report(on(7), Outcome::timed_out, 1ms, now);

    EXPECT_TRUE(look().to_close.empty());
}

TEST_F(SilenceTest, only_leaves_out_without_close_dead) {
    silence = Silence({.close_dead = false});
    serve({7, 8, 9});
    serve({7, 8});
    peers = {{on(7), stuck}, {on(9), stuck}};

    EXPECT_EQ(test(Outcome::timed_out), Endpoints{});
    EXPECT_EQ(tested, 1U);
    EXPECT_EQ(silent, Endpoints{on(7)});
}

TEST_F(SilenceTest, waits_longer_for_a_distant_instance) {
    peers[on(7)] = stuck;
    test(Outcome::accepted, 200ms);
    EXPECT_EQ(timeout, Silence::timeout_min);

    test(Outcome::accepted);
    EXPECT_EQ(timeout, 600ms);  // by the test before
    peers[on(7)].round_trip = 400ms;
    test(Outcome::accepted);
    EXPECT_EQ(timeout, 1200ms);
}

TEST_F(SilenceTest, limits_the_tests_in_progress) {
    std::vector<unsigned> hosts;
    for (unsigned host = 1; host < 1000; ++host) {
        hosts.push_back(host);
        peers[on(host)] = stuck;
    }
    serve(hosts);

    EXPECT_EQ(look().tests.size(), Silence::tests_max);
    EXPECT_EQ(look().tests.size(), 0U);
}

TEST_F(SilenceTest, reports_a_host_once_and_only_if_it_stays_in_the_answers) {
    peers[on(7)] = stuck;
    test(Outcome::timed_out);
    EXPECT_TRUE(silence.problems(now + 14s).empty());
    ASSERT_EQ(silence.problems(now + 15s).size(), 1U);
    EXPECT_EQ(silence.problems(now + 15s)[0].service, "web");
    EXPECT_EQ(silence.problems(now + 15s)[0].about, "host7");

    serve({7}, "api");
    EXPECT_EQ(silence.problems(now + 15s).size(), 1U);
    serve({}, "api");
    serve({8});
    take_change();

    EXPECT_TRUE(silence.problems(now + 15s).empty());
    EXPECT_EQ(silent, Endpoints{});
}

}  // namespace
}  // namespace agent::connections
