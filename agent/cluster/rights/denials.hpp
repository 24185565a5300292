#pragma once
// Counts requests without the necessary right, and decides which ones to log.
//
// Fed by:  the HTTP API and the core's ports, each with its own.
// Read by: the metrics.
// Thread:  any; a mutex guards the list of logged requests.

#include "coord/base/metrics.hpp"

#include <chrono>
#include <map>
#include <mutex>
#include <string>
#include <vector>

namespace agent::rights {

class Denials {
public:
    // The metric has the label `outcome`: refused, or allowed with access_control = "warn".
    Denials(const char* metric, const char* help) : denied_{metrics_, metric, help, "outcome"} {}

    void count(bool is_refused) { (is_refused ? refused_ : allowed_).add(); }
    // True once an hour for the same line.
    bool is_news(const std::string& line);

    [[nodiscard]] std::vector<coord::Metric> metrics() const { return metrics_.read(); }

private:
    using Clock = std::chrono::steady_clock;

    std::mutex mutex_;
    std::map<std::string, Clock::time_point> logged_;
    coord::MetricSet metrics_;
    coord::MetricFamily denied_;
    coord::Counter refused_{denied_, "refused"};
    coord::Counter allowed_{denied_, "allowed"};
};

}  // namespace agent::rights
