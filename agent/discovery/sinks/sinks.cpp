#include "agent/discovery/sinks/sinks.hpp"

#include "agent/discovery/sinks/sink_kinds.hpp"

#include <algorithm>
#include <utility>

namespace agent::sinks {
namespace {

constexpr std::size_t threads_min = 2;  // a reload may add sinks

}  // namespace

Sinks::Sinks(boost::asio::io_context& io,
             host::Threads& threads,
             host::Programs& programs,
             const std::vector<config::SinkConfig>& configs,
             SinkOptions options)
    : io_(io),
      programs_(programs),
      options_(std::move(options)),
      disk_(threads.make_executor(std::max(configs.size(), threads_min))) {
    start(configs);
}

Sinks::~Sinks() {
    stop();
    disk_->join();
}

void Sinks::start(const std::vector<config::SinkConfig>& configs) {
    const std::lock_guard lock(mutex_);
    metrics_ = std::make_unique<coord::MetricSet>();
    for (const auto& old : all_) {
        old->stop();  // Another reload, which waited for the same sinks, may have started it.
        options_.report(old->config().name, {});
    }
    all_.clear();
    for (const auto& config : configs) {
        auto sink = find_row(config.kind).make_for_agent(io_, programs_, *disk_, config);
        all_.push_back(
            std::make_shared<Follower>(io_, config, std::move(sink), options_, *metrics_));
        all_.back()->start();
    }
}

coord::Task<void> Sinks::replace(std::vector<config::SinkConfig> configs) {
    stop();
    const auto old = all_;
    for (const auto& sink : old) co_await sink->ended();
    start(configs);
}

void Sinks::publish(const catalog::Publication& publication) {
    for (const auto& sink : all_) sink->take(publication);
}

void Sinks::retry() {
    for (const auto& sink : all_) sink->retry();
}

void Sinks::stop() {
    for (const auto& sink : all_) sink->stop();
}

std::vector<coord::Metric> Sinks::metrics() const {
    const std::lock_guard lock(mutex_);
    return metrics_->read();
}

Problems Sinks::problems() const {
    Problems problems;
    for (const auto& sink : all_) add_problems(problems, sink->problems());
    return problems;
}

std::shared_ptr<Follower> Sinks::find(std::string_view name) const {
    const auto found = std::find_if(
        all_.begin(), all_.end(), [&](const auto& sink) { return sink->config().name == name; });
    return found == all_.end() ? nullptr : *found;
}

}  // namespace agent::sinks
