#pragma once
// Lets one coroutine at a time work on something.
//
// Thread:  the one that runs `io`.
// Holds:   the mutex must outlive its locks, and those who wait.

#include "coord/base/async.hpp"

#include <boost/asio/steady_timer.hpp>

#include <memory>

namespace agent::host {

class AsyncMutex {
public:
    // The next coroutine may enter when this is destroyed.
    using Lock = std::shared_ptr<void>;

    explicit AsyncMutex(boost::asio::io_context& io)
        : opened_(io, boost::asio::steady_timer::time_point::max()) {}

    coord::Task<Lock> lock() {
        while (is_taken_) co_await opened_.async_wait(coord::use_tuple);
        is_taken_ = true;
        co_return Lock(nullptr, [this](void*) {
            is_taken_ = false;
            opened_.cancel();
        });
    }

private:
    boost::asio::steady_timer opened_;  // cancelled to wake those who wait
    bool is_taken_ = false;
};

}  // namespace agent::host
