#pragma once
// Keeps the kernel's map in step with the catalog, and publishes the names that it redirects.
//
// Fed by:  the catalog, VirtualAddresses and Unreachable, through main::Parts.
// Read by: dns and NameLinks, through VirtualNames.
// Thread:  agent.
// Holds:   one request is in progress at a time; changes meanwhile go with the next. Without changes
//          it asks every second, so a hook that was lost is attached again. stop() leaves the hook.
//          With `virtual = false` it only removes the hook of an earlier run. It tests the hosts at which
//          UDP sockets are stuck: that an instance has left the answers does not prove its death.
// Fails:   each failure is a problem, and is retried.

#include "agent/base/host/clocks.hpp"
#include "agent/base/host/hook_table.hpp"
#include "agent/base/host/prober.hpp"
#include "agent/base/model/problem.hpp"
#include "agent/discovery/connections/closer.hpp"
#include "agent/discovery/connections/redirection_book.hpp"
#include "agent/discovery/connections/root_duty.hpp"
#include "coord/base/executor.hpp"
#include "coord/base/loop.hpp"
#include "coord/base/metrics.hpp"

#include <boost/asio/io_context.hpp>

#include <chrono>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <set>
#include <string>
#include <vector>

namespace agent::connections {

struct RedirectorOptions {
    const host::Clocks& clocks;
    host::HookTable& hook_table;
    host::Prober& prober;
    Closer& closer;
    DutySettings settings;
    verdict::Question question;
};

class Redirector {
public:
    using Subscriber = std::function<void(const std::shared_ptr<const VirtualNames>&)>;

    Redirector(boost::asio::io_context& io, coord::Executor& disk, RedirectorOptions options);

    void subscribe(Subscriber subscriber) { subscriber_ = std::move(subscriber); }
    void start() { loop_.start(); }
    void stop() { loop_.stop(); }
    void publish(const catalog::Publication& publication);
    void publish(const VirtualAddresses& addresses);
    void publish(const Unreachable& unreachable);
    [[nodiscard]] Problems problems() const;
    [[nodiscard]] std::vector<coord::Metric> metrics() const;
    [[nodiscard]] std::optional<std::vector<Destination>>
    explain(const catalog::ServiceView& service) const;

private:
    coord::Task<void> keep_hook(coord::Loop::Run run);
    coord::Task<void> remove_old_hook(coord::Loop::Run run);
    coord::Task<coord::Parsed<HookReport>> send(const RedirectionBook::Batch& batch);
    void watch_stuck(const coord::Loop::Run& run,
                     const RedirectionBook::Batch& batch,
                     const std::set<StuckSockets>& all);
    coord::Task<void> test_host(coord::Loop::Run run, StuckSockets stuck);
    void wake();
    [[nodiscard]] bool is_overdue() const;  // the request that waits
    void count_targets(const RedirectionBook::Batch& batch);
    void set_problem(std::optional<Problem> problem);

    boost::asio::io_context& io_;
    coord::Executor& disk_;
    host::HookTable& hook_table_;
    host::Prober& prober_;
    Closer& closer_;
    const DutySettings settings_;
    const std::string this_boot_;  // the line of the mark: no hook outlasts a reboot
    RedirectionBook book_;         // It has no services with `virtual = false`.
    UnwantedPeers untagged_;       // They are closed when the hook leads elsewhere.
    // The hosts that are being tested, with the names whose UDP sockets are stuck there.
    std::map<net::Ipv4, std::set<std::string>> stuck_;
    std::chrono::steady_clock::time_point too_many_stuck_until_;
    mutable std::mutex of_counts_;
    std::map<std::string, std::size_t> target_counts_;  // by name
    Subscriber subscriber_;
    std::optional<Problem> problem_;
    std::optional<std::chrono::steady_clock::time_point> asked_at_;  // while a request waits
    bool was_answered_ = true;                                       // the last request
    std::uint32_t last_map_ = 0;
    coord::Loop loop_;
};

}  // namespace agent::connections
