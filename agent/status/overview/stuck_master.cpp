#include "agent/status/overview/stuck_master.hpp"

#include "agent/status/overview/core_state.hpp"
#include "coord/base/log.hpp"
#include "coord/recipe/lock_list.hpp"
#include "coord/recipe/update_znode.hpp"

#include <boost/asio/steady_timer.hpp>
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

struct StuckMaster::State {
    State(coord::Client& of_agent, StuckMasterOptions given)
        : client(of_agent), options(std::move(given)), pause(client.io()) {}

    static coord::Task<void> watch(std::shared_ptr<State> self) {
        while (!self->is_stopped) {
            if (self->options.leads())
                co_await self->look();
            else
                self->stuck = {};
            if (self->is_stopped) co_return;
            self->pause.expires_after(std::chrono::seconds(1));
            co_await self->pause.async_wait(coord::use_tuple);
        }
    }

    coord::Task<void> look() {
        const auto answer = co_await options.list_servers();
        auto core = describe_core(answer, {}, {}, 0);
        stuck.mark(answer, options.now(), core);
        std::erase_if(core.servers, [](const auto& server) { return !server.is_stuck; });
        if (is_stopped || core.servers.empty()) co_return;
        const auto lock = co_await coord::read_lock(client, options.lock);
        if (is_stopped || !lock || lock->owners.empty()) co_return;
        const auto& master = lock->owners.front();
        const auto address = find_address(answer, options.find_server(master.data));
        const auto is_masters = [&](const auto& server) { return server.address == address; };
        if (std::none_of(core.servers.begin(), core.servers.end(), is_masters)) co_return;
        coord::logger("agent.overview")
            .warn("another agent becomes the master: its server stores nothing node={}",
                  master.data);
        std::vector<coord::Op> removals;
        removals.reserve(master.znodes.size());
        for (const auto& znode : master.znodes) removals.emplace_back(coord::RemoveOp{znode});
        co_await coord::commit_all(client, std::move(removals));
    }

    coord::Client& client;
    const StuckMasterOptions options;
    StuckServers stuck;
    boost::asio::steady_timer pause;
    bool is_stopped = false;
};

StuckMaster::StuckMaster(coord::Client& client, StuckMasterOptions options)
    : state_(std::make_shared<State>(client, std::move(options))) {}
StuckMaster::~StuckMaster() { stop(); }

void StuckMaster::start() {
    coord::spawn(state_->client.io(), "stuck master", State::watch(state_));
}

void StuckMaster::stop() {
    state_->is_stopped = true;
    state_->pause.cancel();
}

}  // namespace agent::overview
