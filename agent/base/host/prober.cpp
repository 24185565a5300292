#include "agent/base/host/prober.hpp"

#include "agent/base/host/sockets.hpp"
#include "agent/base/net/connect.hpp"
#include "agent/base/net/within.hpp"
#include "coord/base/async.hpp"
#include "coord/base/awaited.hpp"

#include <boost/asio/buffer.hpp>
#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/address.hpp>
#include <boost/asio/ip/tcp.hpp>

#include <array>
#include <cerrno>
#include <chrono>
#include <cstddef>
#include <deque>
#include <memory>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <optional>
#include <poll.h>
#include <sys/socket.h>
#include <system_error>
#include <utility>

namespace agent::host {
namespace {

using TestSocket = std::shared_ptr<boost::asio::ip::tcp::socket>;

PortAnswer judge_failure(std::errc code) {
    switch (code) {
        case std::errc::connection_refused:
        case std::errc::connection_reset: return PortAnswer::refused;
        case std::errc::network_unreachable: return PortAnswer::no_route;
        case std::errc::host_unreachable:
        case std::errc::timed_out: return PortAnswer::silent;
        default: return PortAnswer::untried;
    }
}

// These coroutines own their socket, because the resolver may take longer than the caller waits.
coord::Task<PortAnswer> connect_to_port(TestSocket socket, PortTest test) {
    const auto tried = co_await net::connect(*socket, test.to, test.reach, mark_as_test);
    co_return tried.failed() ? judge_failure(tried.code()) : PortAnswer::open;
}

// Without TCP_QUICKACK, Linux holds back the last step of the handshake, but only for 200 ms. On
// this host the answer is usually there when connect() returns. So the reset follows at once, and
// does not wait for an event loop that may be busy.
coord::Task<PortAnswer> knock_at_port(TestSocket socket, PortTest test) {
    using boost::asio::ip::tcp;
    boost::system::error_code failed;
    const tcp::endpoint to(boost::asio::ip::make_address(test.to.host, failed), test.to.port);
    const bool is_next_door = test.approach == Approach::knock_next_door;
    if (failed || (is_next_door && to.address().is_v6()) ||  // IPv6 ignores SO_DONTROUTE.
        !net::refuse_address(to.address(), test.reach).empty())
        co_return PortAnswer::untried;
    socket->open(to.protocol(), failed);
    if (!failed) socket->non_blocking(true, failed);
    if (!failed) socket->set_option(tcp::socket::linger(true, 0), failed);
    if (!failed) socket->set_option(tcp::socket::do_not_route(is_next_door), failed);
    if (failed) co_return PortAnswer::untried;
    ::pollfd answer{.fd = socket->native_handle(), .events = POLLOUT, .revents = 0};
    int error = 0;
    ::socklen_t size = sizeof error;
    mark_as_test(answer.fd);
    ::setsockopt(answer.fd, IPPROTO_TCP, TCP_QUICKACK, &error, size);
    if (::connect(answer.fd, to.data(), static_cast<::socklen_t>(to.size())) != 0 &&
        errno != EINPROGRESS)
        co_return judge_failure(std::errc{errno});
    while (::poll(&answer, 1, 0) != 1) {
        co_await socket->async_wait(tcp::socket::wait_write, coord::use_tuple);
        if (!socket->is_open()) co_return PortAnswer::silent;
    }
    if (::getsockopt(answer.fd, SOL_SOCKET, SO_ERROR, &error, &size) != 0) error = errno;
    socket->close(failed);  // The destructor would end it in order.
    co_return error == 0 ? PortAnswer::open : judge_failure(std::errc{error});
}

// Returns whether the peer has sent something; otherwise it has closed the connection.
coord::Task<bool> await_greeting(TestSocket socket) {
    std::array<char, 1> greeting{};
    const auto [failed, size] =
        co_await socket->async_read_some(boost::asio::buffer(greeting), coord::use_tuple);
    co_return size > 0;
}

class LinuxProber final : public Prober {
public:
    LinuxProber(boost::asio::io_context& io, std::size_t tests_max)
        : budget_(std::make_shared<Budget>(Budget{&io, tests_max, {}})) {}

    coord::Task<PortResult> test(PortTest test) override {
        return test_in_turn(budget_, std::move(test));
    }

private:
    struct Budget {
        boost::asio::io_context* io;
        std::size_t free;
        std::deque<std::shared_ptr<coord::Awaited<bool>>> waiting;
    };

    static coord::Task<PortResult> test_in_turn(std::shared_ptr<Budget> budget, PortTest test) {
        if (test.to.port == 0 || test.to.host.empty()) co_return PortResult();
        if (budget->free == 0) {
            const auto turn = std::make_shared<coord::Awaited<bool>>(*budget->io);
            budget->waiting.push_back(turn);
            co_await turn->wait();
        } else {
            --budget->free;
        }
        const auto result = co_await test_now(budget->io, std::move(test));
        if (budget->waiting.empty()) {
            ++budget->free;
        } else {
            budget->waiting.front()->set(true);
            budget->waiting.pop_front();
        }
        co_return result;
    }

    static coord::Task<PortResult> test_now(boost::asio::io_context* io, PortTest test) {
        const auto socket = std::make_shared<boost::asio::ip::tcp::socket>(*io);
        const auto began = std::chrono::steady_clock::now();
        const bool connects = test.approach == Approach::connect || test.approach == Approach::stay;
        auto attempt = (connects ? connect_to_port : knock_at_port)(socket, test);
        const auto answer = co_await net::within(*io, test.timeout, "test", std::move(attempt));
        const auto took = std::chrono::steady_clock::now() - began;
        PortResult result{answer.value_or(PortAnswer::silent),
                          std::chrono::ceil<std::chrono::microseconds>(took)};
        if (result.answer == PortAnswer::open && test.approach == Approach::stay) {
            auto reading = await_greeting(socket);
            const auto spoke = co_await net::within(*io, test.timeout, "test", std::move(reading));
            result.has_greeted = spoke == true;
            result.was_closed = spoke == false;
        }
        boost::system::error_code ignored;
        socket->close(ignored);
        co_return result;
    }

    std::shared_ptr<Budget> budget_;
};

}  // namespace

std::unique_ptr<Prober> make_linux_prober(boost::asio::io_context& io, std::size_t tests_max) {
    return std::make_unique<LinuxProber>(io, tests_max);
}

}  // namespace agent::host
