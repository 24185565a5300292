#include "coord/raft/waiting_servers.hpp"

#include <algorithm>
#include <cstddef>
#include <string_view>

namespace coord {

namespace {

constexpr std::chrono::seconds forgotten_after{10};
constexpr std::size_t waiting_max = 64;
constexpr std::ptrdiff_t servers_per_host_max = 8;

std::string_view host_of(std::string_view address) { return address.substr(0, address.rfind(':')); }

}  // namespace

bool WaitingServers::add(MemberId id, const std::string& address, Time now, bool is_new) {
    const std::lock_guard lock(mutex_);
    std::erase_if(servers_, [&](const auto& one) { return is_gone(one.second, now); });
    const auto before = servers_.find(address);
    if (before == servers_.end()) {
        const auto is_on_host = [&](const auto& one) {
            return host_of(one.first) == host_of(address);
        };
        const auto on_host = std::count_if(servers_.begin(), servers_.end(), is_on_host);
        if (servers_.size() >= waiting_max || on_host >= servers_per_host_max) return false;
    }
    const bool is_unknown = before == servers_.end() || before->second.id != id;
    servers_[address] = {id, is_new, now};
    return is_unknown;
}

void WaitingServers::set_linked(MemberId id, bool is_linked) {
    const std::lock_guard lock(mutex_);
    if (is_linked) {
        linked_.insert(id);
    } else {
        linked_.erase(id);
    }
}

bool WaitingServers::is_gone(const Waiting& server, Time now) const {
    return now - server.heard > forgotten_after && !linked_.contains(server.id);
}

void WaitingServers::forget(const std::vector<Member>& members) {
    const std::lock_guard lock(mutex_);
    for (const auto& member : members) {
        std::erase_if(servers_, [&](const auto& one) { return one.second.id == member.id; });
    }
}

template <class Wanted>
std::vector<Member> WaitingServers::list(Time now, Wanted is_wanted) const {
    const std::lock_guard lock(mutex_);
    std::vector<Member> all;
    for (const auto& [address, server] : servers_) {
        if (is_gone(server, now) || !is_wanted(server)) continue;
        all.push_back({server.id, address, MemberRole::spare});
    }
    return all;
}

std::vector<Member> WaitingServers::list(Time now) const {
    return list(now, [](const Waiting&) { return true; });
}

std::vector<Member> WaitingServers::newcomers(Time now) const {
    return list(now, [](const Waiting& server) { return server.is_new; });
}

}  // namespace coord
