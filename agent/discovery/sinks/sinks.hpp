#pragma once
// All sinks of this agent: balancers, files and programs that follow services.
//
// Fed by:  the configuration; Catalog's publications.
// Read by: http, for `roster sinks`.
// Thread:  agent. metrics() may be called from any thread.
// Holds:   no sink waits for another: each has its own task, and a thread for its files, unless a
//          reload has added many.
// Fails:   see Follower.

#include "agent/base/host/programs.hpp"
#include "agent/base/host/threads.hpp"
#include "agent/discovery/sinks/follower.hpp"
#include "coord/base/executor.hpp"
#include "coord/base/metrics.hpp"

#include <boost/asio/io_context.hpp>

#include <memory>
#include <mutex>
#include <string_view>
#include <vector>

namespace agent::sinks {

class Sinks {
public:
    Sinks(boost::asio::io_context& io,
          host::Threads& threads,
          host::Programs& programs,
          const std::vector<config::SinkConfig>& configs,
          SinkOptions options);
    ~Sinks();
    Sinks(const Sinks&) = delete;
    Sinks& operator=(const Sinks&) = delete;

    // Stops all sinks and starts those of `configs`. Then publish the whole catalog to them.
    coord::Task<void> replace(std::vector<config::SinkConfig> configs);
    void publish(const catalog::Publication& publication);
    void retry();  // all of them, at once
    void stop();

    [[nodiscard]] const std::vector<std::shared_ptr<Follower>>& all() const { return all_; }
    [[nodiscard]] std::shared_ptr<Follower> find(std::string_view name) const;  // or null
    [[nodiscard]] std::vector<coord::Metric> metrics() const;
    [[nodiscard]] Problems problems() const;

private:
    void start(const std::vector<config::SinkConfig>& configs);

    boost::asio::io_context& io_;
    host::Programs& programs_;
    SinkOptions options_;
    mutable std::mutex mutex_;  // guards `metrics_`
    std::unique_ptr<coord::MetricSet> metrics_;
    const std::unique_ptr<coord::Executor> disk_;
    std::vector<std::shared_ptr<Follower>> all_;
};

}  // namespace agent::sinks
