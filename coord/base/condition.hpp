#pragma once
// Lets coroutines sleep until something may have changed, each with its own deadline.
//
//     while (!is_done() && now() < deadline) co_await changed.wait(deadline);
//
// Thread:  that of the coroutines.
// Holds:   a wait may outlive the condition; it then ends at its deadline.

#include "coord/base/async.hpp"

#include <boost/asio/steady_timer.hpp>
#include <boost/asio/this_coro.hpp>

#include <chrono>
#include <memory>
#include <vector>

namespace coord {

class Condition {
public:
    Task<void> wait(std::chrono::steady_clock::time_point deadline) {
        const auto executor = co_await boost::asio::this_coro::executor;
        const auto timer = std::make_shared<boost::asio::steady_timer>(executor, deadline);
        if (waits_.size() == waits_.capacity())
            std::erase_if(waits_, [](const auto& ended) { return ended.expired(); });
        waits_.push_back(timer);
        co_await timer->async_wait(use_tuple);
    }

    // Ends all present waits. They resume later, not inside this call.
    void notify() {
        for (const auto& wait : waits_)
            if (const auto timer = wait.lock()) timer->cancel();
        waits_.clear();
    }

private:
    std::vector<std::weak_ptr<boost::asio::steady_timer>> waits_;
};

}  // namespace coord
