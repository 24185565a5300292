#pragma once
// Keeps the target of one sink up to date, and retries until it is.
//
// Fed by:  Sinks, with each publication.
// Read by: Sinks, for `roster sinks`.
// Thread:  agent.
// Holds:   nothing is written before the catalog has been read from the core once. Attempts run one
//          after another, each with the newest set. A publication only marks services as stale:
//          their desired instances are computed at the sink's pace, or when somebody asks.
// Fails:   each failed attempt is counted, and logged if the error is new. SinkPace decides when to
//          retry.

#include "agent/base/config/settings/sinks.hpp"
#include "agent/discovery/catalog/any_case.hpp"
#include "agent/discovery/catalog/views.hpp"
#include "agent/discovery/sinks/desired_set.hpp"
#include "agent/discovery/sinks/sink.hpp"
#include "agent/discovery/sinks/sink_pace.hpp"
#include "agent/discovery/sinks/sink_reports.hpp"
#include "coord/base/awaited.hpp"
#include "coord/base/metrics.hpp"

#include <boost/asio/io_context.hpp>
#include <boost/asio/steady_timer.hpp>

#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>

namespace agent::sinks {

// Times are in milliseconds since 1970.
struct SinkStatus {
    CatalogIndex wanted{};           // of the newest change
    CatalogIndex live{};             // of the newest change that the target has; 0: none
    std::int64_t live_since_ms = 0;  // when the target got it
    bool is_confirmed = false;       // of the last attempt, as in Outcome; so are the next two
    std::string note = {};
    std::string error = {};
    std::int64_t next_try_ms = 0;                     // after an error
    std::size_t left_out = 0;                         // instances that the target cannot take
    std::vector<std::string> unknown;                 // services that are not registered
    std::map<std::string, std::size_t> leaving = {};  // as in Outcome
    bool is_stopped = false;                          // as in Outcome
};

struct SinkOptions {
    std::function<std::int64_t()> clock_ms;  // milliseconds since 1970
    // The delay of the first attempt after a start. Hosts that start together register their
    // services again one after another.
    std::chrono::milliseconds settling{2'000};
    // Gets the drained instances that a sink has released, at its start and after each change.
    std::function<void(const std::string& sink, SinkReport)> report = [](const auto&, auto) {};
    // How long a target may take no change, beyond the sink's own waits, before that is a problem.
    std::chrono::milliseconds behind_max{30'000};
    std::string datacenter = {};  // of this agent
};

class Follower : public std::enable_shared_from_this<Follower> {
public:
    Follower(boost::asio::io_context& io,
             config::SinkConfig config,
             std::unique_ptr<Sink> sink,
             SinkOptions options,
             coord::MetricSet& metrics);

    void start();
    void take(const catalog::Publication& publication);
    void retry();  // at once
    void stop();
    coord::Task<void> ended();  // completes with the current attempt; call stop() first

    [[nodiscard]] const config::SinkConfig& config() const { return config_; }
    [[nodiscard]] SinkStatus status();
    [[nodiscard]] Problems problems();
    // Returns what would be written if the services had these numbers of instances.
    // Fails with `invalid_argument` if the sink does not follow one of these services.
    coord::Task<Parsed<std::string>> render(std::map<std::string, std::size_t> counts);

private:
    static coord::Task<void> run(std::shared_ptr<Follower> self);
    coord::Task<void> attempt();
    void settle(Outcome outcome, CatalogIndex index);
    bool note(const std::string& name, const std::shared_ptr<const catalog::ServiceView>& view);
    void refresh();
    [[nodiscard]] std::vector<std::shared_ptr<const catalog::ServiceView>>
    find_spellings(std::string_view name) const;
    [[nodiscard]] bool has_this_site() const;
    void report() const;
    bool update(std::string_view name);
    void want(CatalogIndex index, SinkPace::TimePoint since);
    [[nodiscard]] SinkPace::TimePoint next_time() const;
    void release(std::set<std::string> instances);
    void note_splits(const DesiredSet& applied);
    [[nodiscard]] DesiredSet desired_set() const;
    [[nodiscard]] std::size_t count_left_out() const;
    [[nodiscard]] std::string find_failure() const;
    [[nodiscard]] bool misses_all(const DesiredService& service) const;

    config::SinkConfig config_;
    std::unique_ptr<Sink> sink_;
    SinkOptions options_;
    SinkPace pace_;
    boost::asio::io_context& io_;
    boost::asio::steady_timer timer_;
    coord::Awaited<bool> ended_;
    std::optional<catalog::Where> where_ =
        catalog::Where{catalog::Scope::plain};  // none: its site is unknown
    catalog::ByAnyCase<std::shared_ptr<const catalog::ServiceView>> views_;  // as registered
    catalog::ByAnyCase<std::shared_ptr<const DesiredService>>
        services_;                 // one for all spellings of a name
    std::set<std::string> stale_;  // services that have changed since `services_` was computed
    CatalogIndex stale_index_{};   // of their last change
    SinkPace::TimePoint stale_since_;
    SinkPace::TimePoint refreshes_from_;  // a large service is not computed for each change
    bool is_known_ = false;               // the catalog has been read from the core
    bool is_connected_ = false;
    bool is_stopped_ = false;
    SinkStatus status_;
    // Since then the target lacks a change and has taken none.
    std::optional<std::chrono::steady_clock::time_point> behind_since_;
    std::set<std::string> released_;  // as in SinkReport, like the next
    std::map<std::string, std::int64_t> splits_;
    coord::Counter failures_;
    coord::Counter overwrites_;
    coord::Gauge behind_;
    coord::Gauge left_out_;
};

}  // namespace agent::sinks
