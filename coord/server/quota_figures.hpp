#pragma once
// Statistics of quotas: how often they were exceeded and how much of them is used.
//
// Fed by:  RequestProcessor, with exceeded quotas of its own clients; Server, once per tick.
// Read by: ServerCounters::metrics(), on any thread; the four-letter word mntr.
// Thread:  coord writes, any thread reads. The mutex guards everything except the rate limit for
//          logging.
// Holds:   figures are kept per top-level namespace (the first name of the path), as in ZooKeeper.
//          There are at most 1000; the rest is counted as "other". At most one line per second is
//          logged.
// Source:  ZooKeeper 3.8 QuotaMetricsUtils, ServerMetrics.

#include "coord/base/fault.hpp"
#include "coord/base/metrics.hpp"
#include "coord/tree/outcome.hpp"

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <mutex>
#include <string>
#include <utility>
#include <vector>

namespace coord {

class QuotaFigures {
public:
    using Time = std::chrono::steady_clock::time_point;
    static constexpr std::size_t namespaces_max = 1000;

    void add(const QuotaExcess& excess, bool is_refused, Time now);
    void set(const std::vector<QuotaView>& quotas);

    [[nodiscard]] std::vector<Metric> metrics() const;
    // Under ZooKeeper's names, without "zk_".
    [[nodiscard]] std::vector<std::pair<std::string, std::int64_t>> mntr() const;

private:
    struct Use {
        std::int64_t count_limit = 0;
        std::int64_t byte_limit = 0;
        std::int64_t count = 0;
        std::int64_t bytes = 0;
    };
    struct Excesses {
        std::uint64_t hard = 0;
        std::uint64_t soft = 0;
    };

    mutable std::mutex mutex_;
    std::map<std::string, Use> uses_;
    std::map<std::string, Excesses> excesses_;
    Time next_line_{};
    std::uint64_t unlogged_ = 0;
    Fault exceeded_{"coord.quota", "quota_exceeded", Severity::notice};
};

}  // namespace coord
