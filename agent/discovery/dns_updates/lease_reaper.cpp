#include "agent/discovery/dns_updates/lease_reaper.hpp"

#include "agent/discovery/dns_updates/store.hpp"
#include "coord/base/deadlines.hpp"
#include "coord/base/log.hpp"

#include <boost/asio/steady_timer.hpp>

#include <algorithm>
#include <chrono>
#include <limits>
#include <utility>
#include <vector>

namespace agent::dns_updates {
namespace {

using std::chrono::milliseconds;

constexpr std::int64_t moment_ms_max = 500;
constexpr milliseconds again{1000};         // after a failure
constexpr milliseconds look_every{30'000};  // the clock may be changed

// Returns when the instance's lease ends; 0: it has none.
std::int64_t lease_end_of(const catalog::InstanceView* instance) {
    const auto origin = instance != nullptr ? instance->record.dns() : std::nullopt;
    return origin ? origin->expires_ms : 0;
}

}  // namespace

struct LeaseReaper::State : std::enable_shared_from_this<State> {
    State(boost::asio::io_context& with,
          coord::Client& of_agent,
          std::string name,
          std::function<std::int64_t()> clock)
        : io(with),
          client(of_agent),
          node(std::move(name)),
          clock_ms(std::move(clock)),
          timer(io) {}

    void keep(const std::string& path, std::int64_t expires_ms);
    void forget(const std::string& path);
    void watch(const catalog::Change<catalog::ServiceView>& service);
    void arm(milliseconds least = milliseconds(0));
    coord::Task<void> reap();
    [[nodiscard]] std::int64_t moment_of(const std::string& path) const {
        return static_cast<std::int64_t>(std::hash<std::string>{}(node + path) %
                                         static_cast<std::size_t>(moment_ms_max));
    }

    boost::asio::io_context& io;
    coord::Client& client;
    std::string node;
    std::function<std::int64_t()> clock_ms;
    boost::asio::steady_timer timer;
    coord::Deadlines<std::int64_t> due;  // by path: when this agent looks at it
    bool has_read = false;               // the catalog from the core
    bool reaping = false;
    bool stopped = false;
    coord::MetricSet metrics;
    coord::Gauge size{metrics,
                      "roster_dns_leases",
                      "Instances and names from DNS UPDATE that have records with a lease."};
    coord::Counter reaped{metrics,
                          "roster_dns_leases_over_total",
                          "Instances and names from which this agent removed expired records."};
};

void LeaseReaper::State::forget(const std::string& path) {
    due.erase(path);
    size.set(due.size());
}

void LeaseReaper::State::keep(const std::string& path, std::int64_t expires_ms) {
    if (expires_ms == 0) return forget(path);
    constexpr auto latest = std::numeric_limits<std::int64_t>::max() - moment_ms_max;
    due.set(path, std::min(expires_ms, latest) + moment_of(path));
    size.set(due.size());
}

void LeaseReaper::State::watch(const catalog::Change<catalog::ServiceView>& service) {
    // The first publication may repeat instances of a saved catalog, which this part has not seen.
    const auto* before = has_read ? service.before.get() : nullptr;
    const auto changes = catalog::changed_instances(before, service.after.get());
    const auto path_of = [&](const catalog::InstanceView& instance) {
        return service_path(service.either().name).append("/").append(instance.record.znode());
    };
    for (const auto& change : changes)
        if (lease_end_of(change.before) != 0) forget(path_of(*change.before));
    for (const auto& change : changes)
        if (const auto end = lease_end_of(change.after); end != 0)
            keep(path_of(*change.after), end);
}

void LeaseReaper::State::arm(milliseconds least) {
    const auto next = due.next();
    if (stopped || reaping || !next) return;
    const milliseconds left(*next - clock_ms());
    timer.expires_after(std::clamp(left, least, look_every));
    timer.async_wait([state = shared_from_this()](const auto& cancelled) {
        if (cancelled || state->stopped) return;
        state->reaping = true;
        coord::spawn(
            state->io, "lease reaper", [state]() -> coord::Task<void> { co_await state->reap(); });
    });
}

// Removes all expired leases. A removed one is not looked at again until the watch reports it.
coord::Task<void> LeaseReaper::State::reap() {
    milliseconds pause{0};
    while (!stopped) {
        const auto now = clock_ms();
        const auto path = due.first_due(now);
        if (!path) break;
        const auto done = co_await expire_dynamic(client, *path, now);
        if (!done) {
            pause = again;
            break;
        }
        if (*done) {
            reaped.add();
            coord::logger("agent.lease_reaper").info("lease expired path={}", *path);
        }
        if (due.find(*path).value_or(now + 1) <= now) forget(*path);
    }
    reaping = false;
    arm(pause);
}

LeaseReaper::LeaseReaper(boost::asio::io_context& io,
                         coord::Client& client,
                         std::string node,
                         std::function<std::int64_t()> clock_ms)
    : state_(std::make_shared<State>(io, client, std::move(node), std::move(clock_ms))) {}

LeaseReaper::~LeaseReaper() { stop(); }

void LeaseReaper::publish(const catalog::Publication& publication) {
    for (const auto& service : publication.services) state_->watch(service);
    state_->has_read = state_->has_read || (publication.synced && publication.connected);
    state_->arm();
}

void LeaseReaper::publish(const DynamicPublication& publication) {
    for (const auto& [before, after] : publication.changes) {
        if (!after) {
            state_->forget(dynamic_path(before->name));
            continue;
        }
        std::int64_t first = 0;
        for (const auto& record : after->records) {
            if (record.expires_ms == 0) continue;
            if (first == 0 || record.expires_ms < first) first = record.expires_ms;
        }
        state_->keep(dynamic_path(after->name), first);
    }
    state_->arm();
}

void LeaseReaper::stop() {
    state_->stopped = true;
    state_->timer.cancel();
}

std::vector<coord::Metric> LeaseReaper::metrics() const { return state_->metrics.read(); }

}  // namespace agent::dns_updates
