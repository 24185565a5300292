#include "agent/discovery/sinks/retired_servers.hpp"

#include <algorithm>
#include <utility>

namespace agent::sinks {
namespace {

constexpr std::size_t taken_share = 100;  // at most one in 100 waiting servers at once

}  // namespace

void RetiredServers::saw(const std::string& backend, const HaproxyServers& idle, TimePoint now) {
    const auto before = std::exchange(backends_[backend], {});
    auto& after = backends_[backend];
    for (const auto& [name, server] : idle) {
        const auto known = before.find(name);
        after[name] = {server.id, known == before.end() ? now : known->second.since};
    }
}

std::vector<HaproxyPlace> RetiredServers::take_due(TimePoint now) {
    const auto waiting = count();
    const auto quiet = waiting > crowd ? quiet_time_min : quiet_time;
    std::vector<std::pair<TimePoint, HaproxyPlace>> due;
    for (const auto& [backend, servers] : backends_) {
        for (const auto& [name, server] : servers)
            if (now - server.since >= quiet)
                due.push_back({server.since, {backend, name, server.id}});
    }
    const auto by_time = [](const auto& a, const auto& b) { return a.first < b.first; };
    std::stable_sort(due.begin(), due.end(), by_time);
    due.resize(std::min(due.size(), 1 + waiting / taken_share));
    std::vector<HaproxyPlace> taken;
    for (auto& [since, place] : due) {
        backends_[place.backend].erase(place.server);
        taken.push_back(std::move(place));
    }
    return taken;
}

std::size_t RetiredServers::count() const {
    std::size_t count = 0;
    for (const auto& [backend, servers] : backends_) count += servers.size();
    return count;
}

}  // namespace agent::sinks
