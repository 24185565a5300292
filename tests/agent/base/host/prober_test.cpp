#include "agent/base/host/prober.hpp"

#include "coord/base/async.hpp"
#include "tests/support/patience.hpp"
#include "tests/support/run_until.hpp"

#include <boost/asio/buffer.hpp>
#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/address.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <gtest/gtest.h>

#include <chrono>
#include <cstddef>
#include <memory>
#include <optional>
#include <poll.h>
#include <vector>

namespace agent::host {
namespace {

class ProberTest : public testing::Test {
protected:
    PortTest of_listener(Approach approach) {
        return {{"127.0.0.1", port}, coord::test_patience, approach};
    }
    PortAnswer answer_to(const PortTest& test) {
        return coord::run_task(io, prober->test(test)).answer;
    }
    void begin(const PortTest& test) {
        coord::spawn(io, "test", [this, test]() -> coord::Task<void> {
            const auto result = co_await prober->test(test);
            results.push_back(result);
        });
    }
    bool has_connection() {
        ::pollfd waiting{.fd = listener.native_handle(), .events = POLLIN, .revents = 0};
        return ::poll(&waiting, 1, 0) == 1;
    }
    boost::asio::ip::tcp::socket accept() {
        EXPECT_TRUE(coord::run_until(io, [&] { return has_connection(); }));
        return listener.accept();
    }
    bool await_results(std::size_t count) {
        return coord::run_until(io, [&] { return results.size() == count; });
    }

    boost::asio::io_context io;
    boost::asio::ip::tcp::acceptor listener{io, {boost::asio::ip::make_address("127.0.0.1"), 0}};
    const std::uint16_t port = listener.local_endpoint().port();
    std::unique_ptr<Prober> prober = make_linux_prober(io);
    std::vector<PortResult> results;
};

TEST_F(ProberTest, tells_an_open_port_from_a_closed_one) {
    const auto approaches = {Approach::connect, Approach::knock, Approach::knock_next_door};
    for (const auto approach : approaches)
        EXPECT_EQ(answer_to(of_listener(approach)), PortAnswer::open);
    ::shutdown(listener.native_handle(), SHUT_RDWR);
    for (const auto approach : approaches)
        EXPECT_EQ(answer_to(of_listener(approach)), PortAnswer::refused);
}

TEST_F(ProberTest, a_port_whose_queue_is_full_is_silent) {
    listener.listen(0);
    EXPECT_EQ(answer_to(of_listener(Approach::connect)), PortAnswer::open);
    ASSERT_TRUE(coord::run_until(io, [&] { return has_connection(); }));

    for (const auto approach : {Approach::connect, Approach::knock}) {
        auto test = of_listener(approach);
        test.timeout = std::chrono::milliseconds(20);
        EXPECT_EQ(answer_to(test), PortAnswer::silent);
    }
}

TEST_F(ProberTest, a_knock_has_ended_before_other_work_of_the_event_loop_can_delay_it) {
    begin(of_listener(Approach::knock));
    // Each handler is followed by one that takes longer than Linux holds back the handshake.
    while (results.empty()) {
        io.run_one();
        ::poll(nullptr, 0, 250);
    }

    EXPECT_EQ(results.front().answer, PortAnswer::open);
    EXPECT_FALSE(has_connection());
}

TEST_F(ProberTest, a_test_that_stays_sees_a_greeting_or_the_close) {
    begin(of_listener(Approach::stay));
    accept().send(boost::asio::buffer("hello", 5));
    ASSERT_TRUE(await_results(1));
    begin(of_listener(Approach::stay));
    accept().close();
    ASSERT_TRUE(await_results(2));

    EXPECT_TRUE(results[0].has_greeted && !results[0].was_closed);
    EXPECT_TRUE(!results[1].has_greeted && results[1].was_closed);
}

TEST_F(ProberTest, a_test_beyond_the_budget_waits_for_its_turn) {
    prober = make_linux_prober(io, 1);
    begin(of_listener(Approach::stay));
    begin(of_listener(Approach::connect));
    auto first = accept();
    io.poll();
    EXPECT_FALSE(has_connection());

    first.close();

    ASSERT_TRUE(await_results(2));
    EXPECT_EQ(results[1].answer, PortAnswer::open);
    EXPECT_EQ(answer_to(of_listener(Approach::connect)), PortAnswer::open);
}

TEST_F(ProberTest, what_is_no_place_is_untried) {
    const auto timeout = coord::test_patience;
    EXPECT_EQ(answer_to({{"127.0.0.1", 0}, timeout}), PortAnswer::untried);
    EXPECT_EQ(answer_to({{"", port}, timeout}), PortAnswer::untried);
    EXPECT_EQ(answer_to({{"localhost", port}, timeout, Approach::knock}), PortAnswer::untried);
}

}  // namespace
}  // namespace agent::host
