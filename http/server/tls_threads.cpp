#include "http/server/tls_threads.hpp"

#include "coord/base/reporter.hpp"

#include <boost/asio/executor_work_guard.hpp>
#include <boost/asio/local/connect_pair.hpp>

#include <system_error>
#include <thread>

namespace http {
namespace {

coord::Task<bool> finish_relay(std::shared_ptr<TlsRelay> relay,
                               std::chrono::milliseconds patience) {
    co_await relay->finish(patience);
    co_return true;
}

coord::Task<void> finish_relay_through(AgentDoor& door,
                                       std::shared_ptr<TlsRelay> relay,
                                       std::chrono::milliseconds patience) {
    std::function<coord::Task<bool>()> work = [relay, patience] {
        return finish_relay(relay, patience);
    };
    co_await door.run<bool>(std::move(work), 2 * patience);
}

}  // namespace

struct TlsThreads::Loop {
    explicit Loop(boost::asio::io_context& http_io) : door(http_io, io) {}

    boost::asio::io_context io{1};
    boost::asio::executor_work_guard<boost::asio::io_context::executor_type> running{
        io.get_executor()};
    boost::asio::steady_timer opens_descriptors{io};  // now, where a failure is caught
    AgentDoor door;
    std::thread thread{coord::with_reporter([this] { io.run(); })};
};

TlsThreads::TlsThreads(boost::asio::io_context& http_io, std::size_t threads_max)
    : http_io_(http_io), threads_max_(threads_max) {}

TlsThreads::~TlsThreads() { stop(); }

TlsThreads::Finish TlsThreads::relay(std::shared_ptr<coord::EstablishedTls> client,
                                     TlsRelay::Plain& plain) {
    try {
        if (loops_.size() < threads_max_) loops_.push_back(std::make_unique<Loop>(http_io_));
    } catch (const std::runtime_error&) {  // no thread, or no descriptors
        if (loops_.empty()) return {};
    }
    auto& loop = *loops_[next_++ % loops_.size()];
    TlsRelay::Plain far(loop.io);
    boost::system::error_code failed;
    boost::asio::local::connect_pair(plain, far, failed);
    if (failed) return {};
    const auto relay = std::make_shared<TlsRelay>(loop.io, std::move(client), std::move(far));
    relay->start();
    return [&door = loop.door, relay](std::chrono::milliseconds patience) {
        return finish_relay_through(door, relay, patience);
    };
}

void TlsThreads::stop() {
    for (const auto& loop : loops_) {
        loop->door.close();
        loop->io.stop();
        if (loop->thread.joinable()) loop->thread.join();
    }
}

}  // namespace http
