#include "agent/status/overview/stuck_master.hpp"

#include "coord/base/log.hpp"
#include "coord/recipe/lock_list.hpp"
#include "coord/recipe/update_znode.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <utility>
#include <vector>

namespace agent::overview {
namespace {

// Empty if the core has no such server.
std::string find_address(const coord::MembershipAnswer& answer, const std::string& raft_id) {
    for (const auto& server : answer.servers)
        if (fmt::format("{:016x}", server.member) == raft_id) return server.address;
    return {};
}

}  // namespace

StuckMaster::StuckMaster(coord::Client& client, StuckMasterOptions options)
    : client_(client), options_(std::move(options)) {}

coord::Task<void> StuckMaster::look(coord::Loop::Run run) {
    if (!options_.leads()) {
        stuck_ = {};
        co_return;
    }
    const auto answer = co_await options_.list_servers();
    if (run.has_ended()) co_return;
    auto core = describe_core(answer, {}, {}, 0);
    stuck_.mark(answer, options_.now(), core);
    std::erase_if(core.servers, [](const auto& server) { return !server.is_stuck; });
    if (core.servers.empty()) co_return;
    const auto lock = co_await coord::read_lock(client_, options_.lock);
    if (run.has_ended() || !lock || lock->owners.empty()) co_return;
    const auto& master = lock->owners.front();
    const auto address = find_address(answer, options_.find_server(master.data));
    const auto is_masters = [&](const auto& server) { return server.address == address; };
    if (std::none_of(core.servers.begin(), core.servers.end(), is_masters)) co_return;
    coord::logger("agent.overview")
        .warn("another agent becomes the master: its server stores nothing node={}", master.data);
    std::vector<coord::Op> removals;
    removals.reserve(master.znodes.size());
    for (const auto& znode : master.znodes) removals.emplace_back(coord::RemoveOp{znode});
    co_await coord::commit_all(client_, std::move(removals));
}

}  // namespace agent::overview
