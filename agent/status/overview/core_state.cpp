#include "agent/status/overview/core_state.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

namespace agent::overview {
namespace {

constexpr std::uint64_t late_entries = 1000;
// The leader keeps as many for servers that lag, so one that lacks fewer needs no snapshot.
constexpr std::uint64_t kept_entries = 20'000;

}  // namespace

bulletins::CoreBulletin describe_core(const coord::MembershipAnswer& answer,
                                      const ServerNodes& nodes,
                                      const bulletins::CoreBulletin& before,
                                      std::int64_t now_ms) {
    using Role = coord::ListedServer::Role;
    // Only the leader knows how far the others are, and only of those that have answered it.
    const bool is_leaders = std::ranges::any_of(
        answer.servers, [](const auto& server) { return !server.leads && server.behind; });
    bulletins::CoreBulletin bulletin;
    for (const auto& server : answer.servers) {
        if (server.role == Role::waiting) continue;  // It is not a member yet.
        const auto node = nodes.find(fmt::format("{:016x}", server.member));
        const auto was =
            std::find_if(before.servers.begin(), before.servers.end(), [&](const auto& each) {
                return each.address == server.address;
            });
        bulletins::CoreServer now{.node = node != nodes.end()           ? node->second
                                          : was != before.servers.end() ? was->node
                                                                        : std::string(),
                                  .address = server.address,
                                  .role = server.role == Role::voter
                                              ? bulletins::ServerRole::voter
                                              : bulletins::ServerRole::standby,
                                  .leads = server.leads,
                                  .is_connected = server.connected || server.leads,
                                  .is_late = server.behind ? *server.behind > late_entries
                                                           : is_leaders && server.connected,
                                  .since_ms = now_ms,
                                  .is_full = server.is_full};
        if (was != before.servers.end() && was->is_connected == now.is_connected)
            now.since_ms = was->since_ms;
        bulletin.servers.push_back(std::move(now));
    }
    return bulletin;
}

void note_stuck_disk(const NodeRecord& host, bulletins::CoreServer& server) {
    if (std::ranges::count(host.problems, "disk_stuck", &Problem::name) > 0)
        server.is_stuck = server.is_late = true;
}

void StuckServers::mark(const coord::MembershipAnswer& answer,
                        std::chrono::steady_clock::time_point now,
                        bulletins::CoreBulletin& to) {
    const auto before = std::exchange(halts_, {});
    for (const auto& server : answer.servers) {
        const auto behind = server.behind.value_or(0);
        if (!server.connected || behind == 0) continue;
        const auto entry = answer.index - behind;
        const auto known = before.find(server.address);
        if (known != before.end() && known->second.entry == entry)
            halts_.insert(*known);
        else if (behind <= (entry == 0 ? late_entries : kept_entries))
            halts_[server.address] = {entry, now};
    }
    for (auto& server : to.servers) {
        const auto halt = halts_.find(server.address);
        server.is_stuck = halt != halts_.end() && now - halt->second.since >= patience;
        server.is_late = server.is_late || server.is_stuck;
    }
}

}  // namespace agent::overview
