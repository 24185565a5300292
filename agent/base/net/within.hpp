#pragma once
// A deadline for work that cannot always be interrupted, such as a query to the system's resolver.
//
// Fed by:  http_client, checks/tcp_check.
// Thread:  the one that runs `io`.
// Holds:   at the deadline, the caller continues. The work continues, too, so it must own
//          everything that it uses, and its result is dropped. To end it soon, close its sockets.
// Fails:   the caller gets the exceptions that the work throws before the deadline.

#include "coord/base/awaited.hpp"

#include <chrono>
#include <exception>
#include <memory>
#include <optional>
#include <string_view>
#include <utility>

namespace agent::net {

template <class T>
struct Outcome {
    std::optional<T> value;
    std::exception_ptr thrown;
};

template <class T>
using AwaitedOutcome = coord::Awaited<std::shared_ptr<Outcome<T>>>;

template <class T>
coord::Task<void> complete(std::shared_ptr<AwaitedOutcome<T>> awaited, coord::Task<T> work) {
    auto outcome = std::make_shared<Outcome<T>>();
    try {
        outcome->value = co_await std::move(work);
    } catch (...) {
        outcome->thrown = std::current_exception();
    }
    awaited->set(std::move(outcome));
}

// Returns nothing if the work took longer than `timeout`.
template <class T>
coord::Task<std::optional<T>> within(boost::asio::io_context& io,
                                     std::chrono::milliseconds timeout,
                                     std::string_view task,
                                     coord::Task<T> work) {
    const auto deadline = std::chrono::steady_clock::now() + timeout;
    const auto awaited = std::make_shared<AwaitedOutcome<T>>(io, deadline);
    coord::spawn(io, task, complete(awaited, std::move(work)));
    const auto outcome = co_await awaited->wait();
    if (!outcome) co_return std::nullopt;
    if ((*outcome)->thrown) std::rethrow_exception((*outcome)->thrown);
    co_return std::move((*outcome)->value);
}

}  // namespace agent::net
