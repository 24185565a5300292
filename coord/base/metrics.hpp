#pragma once
// Counters and gauges that carry their own name and help text.
//
// Fed by:  the owner of a Counter or Gauge, on its own thread.
// Read by: http/consul/metrics, which prints every sample; coord/server/live_figures (mntr).
// Thread:  one writer. Values may be read from any thread.
// Holds:   a counter only grows. A MetricSet outlives the metrics declared in it: declare it first.
//
//     struct CacheCounters {
//         MetricSet metrics;
//         Counter hits{metrics, "roster_cache_hits_total", "Queries answered from the cache."};
//         Counter misses{metrics, "roster_cache_misses_total", "Queries not in the cache."};
//     };

#include <array>
#include <atomic>
#include <chrono>
#include <concepts>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace coord {

enum class MetricKind { counter, gauge };

using MetricLabels = std::vector<std::pair<std::string, std::string>>;

// One sample. Samples with the same name have the same kind and help.
struct Metric {
    MetricKind kind = MetricKind::counter;
    std::string name;  // "roster_dns_queries_total"
    std::string help;  // one sentence
    double value = 0;
    MetricLabels labels = {};
};

// Called from any thread, at every scrape.
using MetricSource = std::function<std::vector<Metric>()>;

void append(std::vector<Metric>& metrics, std::vector<Metric> more);

class MetricSet {
public:
    MetricSet() = default;
    MetricSet(const MetricSet&) = delete;
    MetricSet& operator=(const MetricSet&) = delete;

    // Adds a metric whose value is computed for each read. `value` is called from any thread.
    void add(Metric metric, std::function<double()> value);
    [[nodiscard]] std::vector<Metric> read() const;

private:
    std::vector<std::pair<Metric, std::function<double()>>> metrics_;
};

// Metrics with the same name, distinguished by a label.
struct MetricFamily {
    MetricSet& set;
    std::string name;
    std::string help;
    std::string label;
    MetricLabels common = {};  // further labels, the same for all of them
};

class Counter {
public:
    Counter() = default;  // not reported
    Counter(MetricSet& set, std::string name, std::string help);
    Counter(const MetricFamily& family, std::string_view label);
    Counter(const Counter&) = delete;
    Counter& operator=(const Counter&) = delete;

    void add(std::uint64_t n = 1) {
        count_.store(count_.load(std::memory_order_relaxed) + n, std::memory_order_relaxed);
    }
    [[nodiscard]] std::uint64_t value() const { return count_.load(std::memory_order_relaxed); }

private:
    std::atomic<std::uint64_t> count_{0};
};

// One counter for each value of a family's label, found by its index or enumerator.
template <std::size_t size>
class CounterArray {
public:
    using Names = std::array<std::string_view, size>;

    CounterArray(const MetricFamily& family, const Names& names)
        : CounterArray(family, names, std::make_index_sequence<size>{}) {}

    template <class Index>
    Counter& operator[](Index index) {
        return counters_.at(static_cast<std::size_t>(index));
    }

private:
    template <std::size_t... i>
    CounterArray(const MetricFamily& family, const Names& names, std::index_sequence<i...>)
        : counters_{Counter(family, names[i])...} {}

    std::array<Counter, size> counters_;
};

// Time spent, reported in seconds.
class TimeCounter {
public:
    TimeCounter(MetricSet& set, std::string name, std::string help);

    void add(std::chrono::nanoseconds time) {
        nanoseconds_.add(static_cast<std::uint64_t>(time.count()));
    }
    [[nodiscard]] std::chrono::nanoseconds value() const {
        return std::chrono::nanoseconds(nanoseconds_.value());
    }

private:
    Counter nanoseconds_;
};

class Gauge {
public:
    Gauge() = default;  // not reported
    Gauge(MetricSet& set, std::string name, std::string help);
    Gauge(const Gauge&) = delete;
    Gauge& operator=(const Gauge&) = delete;

    template <class Value>
    void set(Value value) {
        value_.store(static_cast<std::int64_t>(value), std::memory_order_relaxed);
    }
    void add(std::int64_t n) { set(value() + n); }
    [[nodiscard]] std::int64_t value() const { return value_.load(std::memory_order_relaxed); }

private:
    std::atomic<std::int64_t> value_{0};
};

}  // namespace coord
