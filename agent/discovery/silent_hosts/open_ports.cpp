// Tested by: tests/system/silent_hosts_test.py
#include "agent/discovery/silent_hosts/open_ports.hpp"

#include "agent/base/net/interfaces.hpp"

#include <algorithm>
#include <optional>
#include <utility>

namespace agent::silent_hosts {
namespace {

constexpr std::size_t services_max = 16;      // of one host, whose instances are looked at
constexpr std::uint16_t servers_port = 2281;  // closed on other hosts, but a refusal is an answer
constexpr std::size_t places_max = 4;
constexpr std::size_t tries = places_max;  // also of fewer places, because a packet may be lost
constexpr std::size_t new_hosts_at_once = 10;
constexpr std::chrono::milliseconds step{100};
constexpr std::chrono::minutes repeated_every{1};

bool is_elsewhere(const std::string& address) {
    return net::is_ip_address(address) && !net::is_loopback_host(address);
}

}  // namespace

std::vector<net::HostPort> list_places(const catalog::Catalog& catalog, const std::string& host) {
    const auto node = catalog.find_node(host);
    const auto instances = catalog.sample_instances_on(host, services_max);
    if (!node || node->record.external || instances.empty()) return {};
    const auto& address = node->record.address;
    if (net::is_loopback_host(address)) return {};
    std::vector<net::HostPort> places;
    const auto add = [&](net::HostPort place, bool needs_new_address) {
        const auto is_known = [&](const auto& one) {
            return one.host == place.host && (needs_new_address || one.port == place.port);
        };
        if (place.port != 0 && is_elsewhere(place.host) && places.size() < places_max &&
            std::ranges::none_of(places, is_known))
            places.push_back(std::move(place));
    };
    // Another address may be on another link, so it says more than another port.
    for (const bool needs_new_address : {true, false}) {
        for (const auto& instance : instances)
            add({std::string(instance.address()), instance.record.port()}, needs_new_address);
        add({address, servers_port}, true);
    }
    return places;
}

OpenPorts::OpenPorts(boost::asio::io_context& io,
                     const catalog::Catalog& catalog,
                     host::Prober& prober)
    : io_(io),
      catalog_(catalog),
      prober_(prober),
      trying_(io, "open ports", {.pace = step}, [this] { try_next(); }),
      repeating_(io, "open ports", {.every = repeated_every}, [this] { try_all_again(); }) {}

void OpenPorts::start() {
    trying_.start_asleep();
    repeating_.start();
}

void OpenPorts::stop() {
    trying_.stop();
    repeating_.stop();
    open_.clear();
    reached_.set(0);
    new_.clear();
    again_.clear();
}

void OpenPorts::try_soon(const std::string& host) {
    const auto* const known = find(host);
    if (!trying_.is_started() || (known != nullptr && !known->has_refused)) return;
    new_.insert(host);
    trying_.wake();
}

void OpenPorts::forget(const std::string& host) {
    open_.erase(host);
    reached_.set(open_.size());
}

const OpenPorts::Reached* OpenPorts::find(const std::string& host) const {
    const auto found = open_.find(host);
    return found == open_.end() ? nullptr : &found->second;
}

// A firewall may have changed.
void OpenPorts::try_all_again() {
    if (!again_.empty()) return;
    const bool is_first = open_.empty();
    for (const auto& node : catalog_.list_nodes()) {
        const auto& host = node->record.name;
        if (host == catalog_.options().node || node->record.external) continue;
        if (is_first)
            new_.insert(host);
        else
            again_.push_back(host);
    }
    trying_.wake();
}

void OpenPorts::try_next() {
    const auto begin = [this](std::string host) {
        coord::spawn(io_, "open ports", try_host(std::move(host), trying_.run()));
    };
    for (std::size_t begun = 0; begun < new_hosts_at_once && !new_.empty(); ++begun)
        begin(std::move(new_.extract(new_.begin()).value()));
    if (!again_.empty()) {
        begin(std::move(again_.back()));
        again_.pop_back();
    }
    if (!new_.empty() || !again_.empty()) trying_.wake();
}

coord::Task<void> OpenPorts::try_host(std::string host, coord::Loop::Run run) {
    if (run.has_ended()) co_return;
    const auto places = list_places(catalog_, host);
    std::optional<Reached> best;
    for (std::size_t i = 0; !places.empty() && i < (best ? places.size() : tries); ++i) {
        const host::PortTest test{places[i % places.size()], knock_timeout, host::Approach::knock};
        const auto result = co_await prober_.test(test);
        if (run.has_ended() || !catalog_.find_node(host)) co_return;
        if (result.answer < host::PortAnswer::refused) continue;
        best = {test.to, result.answer == host::PortAnswer::refused};
        if (!best->has_refused)
            break;  // Only an open port tells a host that works from one that boots.
    }
    if (best) {
        open_.insert_or_assign(host, std::move(*best));
        co_return reached_.set(open_.size());
    }
    const auto known = open_.find(host);
    if (known != open_.end() && std::exchange(known->second.has_failed, true)) forget(host);
}

}  // namespace agent::silent_hosts
