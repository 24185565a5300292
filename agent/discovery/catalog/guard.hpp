#pragma once
// Keeps instances that vanish together with their hosts, if a service would lose too many at once.
//
// Usually the hosts are fine, and only their agents or their connections to the core have failed.
// So the instances stay in all answers as long as they accept connections.
//
// Fed by:  CatalogTree, with what each service has lost; Catalog, with the outcome of each probe.
// Read by: CatalogTree, for the view of each service.
// Thread:  agent. Pure: time is an argument.
// Holds:   only instances that were in service and have a port are held, for at most `hold_max`.
//          Deregistered, drained and critical instances are never held.

#include "agent/base/config/settings/guard.hpp"
#include "agent/base/net/endpoint.hpp"
#include "agent/discovery/catalog/views.hpp"
#include "coord/base/metrics.hpp"

#include <chrono>
#include <cstddef>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace agent::catalog {

class Guard {
public:
    using TimePoint = std::chrono::steady_clock::time_point;

    static constexpr std::chrono::milliseconds probe_timeout{1500};

    explicit Guard(const config::GuardConfig& config) : config_(config) {}

    // `living`: all registered instances of the service; `before`: all at the last call. `lost`:
    // those that have just vanished with their hosts. Returns the held instances.
    std::vector<InstanceView> apply(const std::string& service,
                                    const Instances& living,
                                    const Instances& before,
                                    std::vector<InstanceView> lost,
                                    TimePoint now);

    // Releases all instances on this host, because it was drained.
    void release(std::string_view node);
    // The catalog no longer follows this service.
    void forget(const std::string& service);

    // A TCP connection to try now. Report the result of each.
    struct Probe {
        std::string service;
        std::string znode;
        net::HostPort to;
    };
    // Returns the due probes, and forgets losses that are too old. Call it a few times a second
    // until is_idle().
    std::vector<Probe> take_due(TimePoint now);
    void report(const Probe& probe, bool is_connected, TimePoint now);

    // Returns the services whose held instances have changed since the last call, except by
    // apply().
    std::set<std::string> take_changed() { return std::exchange(changed_, {}); }
    [[nodiscard]] bool has_changed() const { return !changed_.empty(); }
    [[nodiscard]] bool is_holding() const { return held_.value() > 0; }
    [[nodiscard]] bool is_idle() const { return services_.empty(); }
    // Callable from any thread.
    [[nodiscard]] std::vector<coord::Metric> metrics() const { return metrics_.read(); }

private:
    struct Loss {
        InstanceView instance;  // probed if it has a reason to be held
        TimePoint since;
        TimePoint next_probe;
        unsigned failures = 0;   // in a row
        bool is_held = false;    // it is in the answers
        bool is_probed = false;  // right now
    };
    using Losses = std::map<std::string, Loss, std::less<>>;  // by znode

    [[nodiscard]] Hold judge(const Losses& losses, std::size_t living, TimePoint now) const;
    void hold(Losses& losses, Hold why, TimePoint now);
    void forget_returned(Losses& losses, const std::vector<Instances::Change>& changes);
    void let_go(const std::string& service, const Loss& loss, coord::Counter& why);

    config::GuardConfig config_;
    std::map<std::string, Losses, std::less<>> services_;
    std::set<std::string> changed_;
    std::size_t probes_ = 0;  // in progress

    coord::MetricSet metrics_;
    coord::Gauge held_{
        metrics_, "roster_guard_held", "Instances that are answered though their hosts are lost."};
    coord::Counter dead_{metrics_,
                         "roster_guard_dead_total",
                         "Held instances let go because they accepted no connection."};
    coord::Counter released_{metrics_,
                             "roster_guard_released_total",
                             "Held instances let go because their host was taken out of service."};
    coord::Counter expired_{metrics_,
                            "roster_guard_expired_total",
                            "Held instances let go because guard.hold_max was over."};
};

}  // namespace agent::catalog
