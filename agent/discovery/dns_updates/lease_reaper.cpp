#include "agent/discovery/dns_updates/lease_reaper.hpp"

#include "agent/discovery/dns_updates/store.hpp"
#include "coord/base/deadlines.hpp"
#include "coord/base/log.hpp"
#include "coord/base/loop.hpp"

#include <algorithm>
#include <chrono>
#include <limits>
#include <utility>
#include <vector>

namespace agent::dns_updates {
namespace {

using std::chrono::milliseconds;

constexpr std::int64_t moment_ms_max = 500;
constexpr milliseconds look_every{30'000};  // the clock may be changed

// Returns when the instance's lease ends; 0: it has none.
std::int64_t lease_end_of(const catalog::InstanceView* instance) {
    const auto origin = instance != nullptr ? instance->record.dns() : std::nullopt;
    return origin ? origin->expires_ms : 0;
}

}  // namespace

struct LeaseReaper::State {
    State(boost::asio::io_context& io,
          coord::Client& of_agent,
          std::string name,
          std::function<std::int64_t()> clock)
        : client(of_agent),
          node(std::move(name)),
          clock_ms(std::move(clock)),
          loop(io, "lease reaper", {}, [this](const auto& run) { return reap(run); }) {
        loop.start_asleep();
    }

    void keep(const std::string& path, std::int64_t expires_ms);
    void forget(const std::string& path);
    void watch(const catalog::Change<catalog::ServiceView>& service);
    void arm();
    coord::Task<void> reap(coord::Loop::Run run);
    [[nodiscard]] std::int64_t moment_of(const std::string& path) const {
        return static_cast<std::int64_t>(std::hash<std::string>{}(node + path) %
                                         static_cast<std::size_t>(moment_ms_max));
    }

    coord::Client& client;
    std::string node;
    std::function<std::int64_t()> clock_ms;
    coord::Deadlines<std::int64_t> due;  // by path: when this agent looks at it
    bool has_read = false;               // the catalog from the core
    coord::MetricSet metrics;
    coord::Gauge size{metrics,
                      "roster_dns_leases",
                      "Instances and names from DNS UPDATE that have records with a lease."};
    coord::Counter reaped{metrics,
                          "roster_dns_leases_over_total",
                          "Instances and names from which this agent removed expired records."};
    coord::Loop loop;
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

void LeaseReaper::State::arm() {
    if (const auto next = due.next())
        loop.wake_after(std::clamp(milliseconds(*next - clock_ms()), milliseconds(0), look_every));
}

// Removes all expired leases. A removed one is not looked at again until the watch reports it.
coord::Task<void> LeaseReaper::State::reap(coord::Loop::Run run) {
    for (;;) {
        const auto now = clock_ms();
        const auto path = due.first_due(now);
        if (!path) co_return arm();
        const auto done = co_await expire_dynamic(client, *path, now);
        if (run.has_ended()) co_return;
        if (!done) co_return loop.retry();
        if (*done) {
            reaped.add();
            coord::logger("agent.lease_reaper").info("lease expired path={}", *path);
        }
        if (due.find(*path).value_or(now + 1) <= now) forget(*path);
    }
}

LeaseReaper::LeaseReaper(boost::asio::io_context& io,
                         coord::Client& client,
                         std::string node,
                         std::function<std::int64_t()> clock_ms)
    : state_(std::make_unique<State>(io, client, std::move(node), std::move(clock_ms))) {}

LeaseReaper::~LeaseReaper() = default;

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

void LeaseReaper::stop() { state_->loop.stop(); }

std::vector<coord::Metric> LeaseReaper::metrics() const { return state_->metrics.read(); }

}  // namespace agent::dns_updates
