// Tested by: tests/system/silent_hosts_test.py
#include "agent/discovery/silent_hosts/marks.hpp"

#include <algorithm>
#include <utility>

namespace agent::silent_hosts {

Marks::Marks(boost::asio::io_context& io,
             catalog::Catalog& catalog,
             std::function<void(const std::string& host)> on_marked)
    : catalog_(catalog),
      on_marked_(std::move(on_marked)),
      applying_(io, "silent hosts", {}, [this] { apply(); }) {}

void Marks::on_session_state(coord::SessionState state) {
    constexpr std::chrono::seconds outdated_after{10};
    outdated_at_ = state == coord::SessionState::connected
                       ? coord::Loop::Time::max()
                       : std::min(outdated_at_, std::chrono::steady_clock::now() + outdated_after);
    if (!counts_from_.empty()) applying_.wake();
}

void Marks::publish(const bulletins::Bulletins& bulletins) {
    if (bulletins.silent.empty() && counts_from_.empty()) return;
    catalog::HostNames marked;
    for (const auto& [server, bulletin] : bulletins.silent)
        marked.insert(bulletin.hosts.begin(), bulletin.hosts.end());
    const auto& options = catalog_.options();
    const auto now = std::chrono::steady_clock::now();
    const auto before = std::exchange(counts_from_, {});
    for (const auto& [server, bulletin] : bulletins.silent) {
        if (marked.contains(server)) continue;
        const auto after = std::max(bulletin.after, options.guard.silent_after);
        const auto from = now + after - config::GuardConfig::silent_after_min;
        for (const auto& host : bulletin.hosts)
            counts_from_.emplace(host, before.contains(host) ? before.at(host) : from);
    }
    counts_from_.erase(options.node);
    for (const auto& [host, from] : counts_from_)
        if (on_marked_ && !before.contains(host)) on_marked_(host);
    changed_at_ = coord::Zxid{bulletins.changed_at};
    applying_.wake();
}

void Marks::apply() {
    const auto now = std::chrono::steady_clock::now();
    if (now >= outdated_at_)
        counts_from_.clear();
    else if (outdated_at_ != coord::Loop::Time::max())
        applying_.wake_at(outdated_at_);
    catalog::HostNames silent;
    for (const auto& [host, from] : counts_from_) {
        if (from <= now)
            silent.insert(host);
        else
            applying_.wake_at(from);
    }
    catalog_.set_silent(std::move(silent), changed_at_);
}

}  // namespace agent::silent_hosts
