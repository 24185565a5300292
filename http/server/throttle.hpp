#pragma once
// Keeps one busy caller from delaying health, drains, sessions and the other callers.
//
// Fed by:  Router, with each request that has the right that it needs.
// Read by: `roster status`, through a notice that names the busiest caller.
// Thread:  http.
// Holds:   all writes of an agent share one connection to the core. So only a few writes of data are on
//          their way at a time, and callers take turns with the others. Urgent requests never wait here.
//          No caller is refused unless an operator has set a rate limit.
// Fails:   429 if a request would wait for its rate limit for more than five seconds.

#include "coord/base/async.hpp"
#include "coord/base/awaited.hpp"
#include "coord/base/fault.hpp"
#include "coord/base/metrics.hpp"
#include "http/server/gate.hpp"
#include "http/server/message.hpp"

#include <boost/asio/io_context.hpp>

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

namespace http {

enum class Urgency : std::uint8_t {
    urgent,  // health, drains, renewals, and what an operator needs to end a flood
    other,
    data,  // writes of keys and registrations
};
Urgency urgency_of(std::string_view pattern, const Request& request);

class Throttle {
public:
    using Clock = std::chrono::steady_clock;
    static constexpr std::size_t writes_max = 256;
    static constexpr std::size_t write_bytes_max = std::size_t{2} << 20U;

    explicit Throttle(boost::asio::io_context& io) : io_(io) {}

    // Call it before `io` is destroyed: the requests that end with it must not wake others.
    void stop() { writes_->waiting.clear(); }

    // Whether it needs the name of this caller's user: pass Gate::complete() to count() then.
    [[nodiscard]] bool needs_name(const Principal& who) const;
    // Returns how long the request must wait for the caller's rate limit; nothing: refuse it.
    std::optional<Clock::duration>
    count(const Principal& who, Urgency urgency, std::size_t bytes, Clock::time_point now);

    // A write of data may go on while this exists.
    using Turn = std::shared_ptr<const void>;
    // Returns null if the turn has not come by then.
    coord::Task<Turn>
    take_turn(const Principal& who, std::size_t bytes, Clock::time_point deadline);

    // Callable from any thread.
    [[nodiscard]] std::vector<coord::Metric> metrics() const { return metrics_.read(); }

private:
    struct Usage {
        std::string name;      // for rate_limits; empty: not known yet
        std::size_t cost = 0;  // since `counted_since_`
        std::size_t requests = 0;
        std::optional<unsigned> limit = {};
        Clock::time_point paid_until = {};
    };
    struct Waiter {
        std::size_t bytes = 0;
        std::weak_ptr<coord::Awaited<bool>> turn;
    };
    struct Writes {
        std::size_t count = 0;
        std::size_t bytes = 0;
        std::map<std::string, std::deque<Waiter>> waiting;  // by caller
        std::string last;                                   // the caller that has had the last turn

        [[nodiscard]] bool has_room() const {
            return count < writes_max && bytes < write_bytes_max;
        }
        void give_turns();
    };

    void name_busiest(Clock::time_point now);

    boost::asio::io_context& io_;
    std::unordered_map<std::string, Usage> callers_;
    Clock::time_point counted_since_;
    std::shared_ptr<Writes> writes_ = std::make_shared<Writes>();
    coord::Fault busiest_{"http.server", "caller_busy", coord::Severity::notice};
    coord::MetricSet metrics_;
    coord::Counter delayed_{
        metrics_, "roster_http_rate_delayed_total", "Requests that have waited for rate_limits."};
    coord::Counter refused_{
        metrics_, "roster_http_rate_refused_total", "Requests refused because of rate_limits."};
};

}  // namespace http
