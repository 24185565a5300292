#include "agent/discovery/connections/name_waits.hpp"

#include <chrono>
#include <utility>

namespace agent::connections {

NameWaits::NameWaits(boost::asio::io_context& io,
                     std::function<coord::Task<std::optional<bool>>(std::string)> is_coming)
    : io_(io), is_coming_(std::move(is_coming)) {}

void NameWaits::publish(const VirtualNames& names) {
    for (const auto& change : names.changes)
        if (const auto wait = waits_.extract(change.service)) wait.mapped()->set(true);
    if (std::exchange(has_names_, true)) return;
    for (const auto& [service, wait] : waits_) decide_soon(service, wait);
}

coord::Task<bool> NameWaits::know(std::string service) {
    const auto [place, is_new] = waits_.try_emplace(service);
    if (is_new)
        place->second = std::make_shared<coord::Awaited<bool>>(
            io_, std::chrono::steady_clock::now() + std::chrono::seconds(2));
    const auto wait = place->second;
    if (is_new && has_names_) decide_soon(service, wait);
    const auto is_known = co_await wait->wait();
    const auto still = waits_.find(service);
    if (still != waits_.end() && still->second == wait) waits_.erase(still);
    co_return is_known.value_or(false);
}

void NameWaits::decide_soon(const std::string& service, const Wait& wait) {
    coord::spawn(io_, "virtual name", [this, service, wait]() -> coord::Task<void> {
        const auto is_coming = co_await is_coming_(service);
        if (is_coming != true) wait->set(is_coming.has_value());
    });
}

}  // namespace agent::connections
