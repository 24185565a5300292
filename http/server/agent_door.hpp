#pragma once
// Runs work on the agent thread for the http thread, and brings the result back.
//
// Fed by:  handlers that need Registrar, KvStore or Journal; publications from the agent thread.
// Read by: the http thread.
// Thread:  run() on the http thread; post() and close() on any. A mutex guards the http
//          io_context, because the agent outlives it and may reply late.
// Holds:   work arrives in the order in which the agent posts it, so a reply never overtakes an
//          earlier publication.
// Fails:   run() returns nothing after `patience`; the work continues and its result is dropped.
//          The same if the work throws: the exception is logged, and the agent goes on.

#include "coord/base/async.hpp"

#include <boost/asio/io_context.hpp>
#include <boost/asio/steady_timer.hpp>

#include <chrono>
#include <exception>
#include <functional>
#include <memory>
#include <optional>
#include <utility>

namespace http {

class AgentDoor {
public:
    AgentDoor(boost::asio::io_context& http_io, boost::asio::io_context& agent_io);

    // Runs `work` on the agent thread. `work` must own copies of what it needs from the request.
    template <class T>
    coord::Task<std::optional<T>> run(std::function<coord::Task<T>()> work,
                                      std::chrono::milliseconds patience);
    // Runs `work` on the http thread; drops it if that has stopped.
    void post(std::function<void()> work);
    void close();
    [[nodiscard]] boost::asio::io_context& http_io() const { return http_io_; }

private:
    struct Hinge;

    template <class T>
    struct Exchange {
        std::optional<T> value;
        boost::asio::steady_timer* waiting = nullptr;  // touched on the http thread only
    };

    static void post(Hinge& hinge, std::function<void()> work);
    static void report(const std::exception& thrown);

    boost::asio::io_context& http_io_;
    boost::asio::io_context& agent_io_;
    std::shared_ptr<Hinge> hinge_;
};

template <class T>
coord::Task<std::optional<T>> AgentDoor::run(std::function<coord::Task<T>()> work,
                                             std::chrono::milliseconds patience) {
    auto exchange = std::make_shared<Exchange<T>>();
    boost::asio::steady_timer timer(http_io_, patience);
    exchange->waiting = &timer;
    auto errand = [hinge = hinge_, exchange, work = std::move(work)]() -> coord::Task<void> {
        auto value = std::make_shared<std::optional<T>>();
        try {
            *value = co_await work();
        } catch (const std::exception& thrown) {
            report(thrown);
        }
        post(*hinge, [exchange, value] {
            exchange->value = std::move(*value);
            if (exchange->waiting != nullptr) exchange->waiting->cancel();
        });
    };
    coord::spawn(agent_io_, "http errand", std::move(errand));
    co_await timer.async_wait(coord::use_tuple);
    exchange->waiting = nullptr;
    co_return std::move(exchange->value);
}

}  // namespace http
