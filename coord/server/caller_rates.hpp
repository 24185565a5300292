#pragma once
// Names the client that takes the most of this server, and slows down those that have a rate limit.
//
// Fed by:  RequestProcessor, with each request of a client that is not an agent.
// Read by: `roster status`, through a notice.
// Thread:  coord.
// Holds:   all connections of one user or host share its limit. No request is refused.

#include "coord/base/fault.hpp"

#include <chrono>
#include <cstddef>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <unordered_map>
#include <utility>

namespace coord {

struct CallerRate {
    using Time = std::chrono::steady_clock::time_point;

    std::optional<unsigned> limit;  // requests a second
    std::size_t cost = 0;           // since the callers were last compared
    std::size_t requests = 0;       // as long
    Time paid_until = {};

    // Returns until when this connection must not be read; nothing: go on.
    std::optional<Time> count(bool is_write, std::size_t bytes, Time now);
};

class CallerRates {
public:
    using FindLimit = std::function<std::optional<unsigned>(const std::string& account)>;

    explicit CallerRates(FindLimit find_limit) : find_limit_(std::move(find_limit)) {}

    // `account`: "user 33", or an address.
    std::shared_ptr<CallerRate> find(const std::string& account);
    // Applies changed limits, and compares the callers.
    void tick(CallerRate::Time now);

private:
    FindLimit find_limit_;  // may be empty
    std::unordered_map<std::string, std::shared_ptr<CallerRate>> callers_;
    CallerRate::Time compared_at_;
    Fault busiest_{"coord.server", "caller_busy", Severity::notice};
};

}  // namespace coord
