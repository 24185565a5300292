#include "agent/discovery/checks/pace.hpp"

#include <boost/asio/steady_timer.hpp>

namespace agent::checks {

coord::Task<bool> Pace::run(std::function<bool()> work) {
    using Clock = std::chrono::steady_clock;
    // Another waiter may have been first: then wait for its work, too.
    while (budget_.next() > Clock::now()) {
        boost::asio::steady_timer timer(io_, budget_.next());
        co_await timer.async_wait(coord::use_tuple);
    }
    const auto start = Clock::now();
    const bool result = work();
    budget_.spend(start, Clock::now() - start);
    co_return result;
}

}  // namespace agent::checks
