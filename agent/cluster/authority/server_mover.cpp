#include "agent/cluster/authority/server_mover.hpp"

#include "agent/base/net/endpoint.hpp"
#include "agent/cluster/authority/cluster_config.hpp"
#include "coord/base/log.hpp"

#include <utility>

namespace agent::authority {
namespace {

constexpr std::chrono::milliseconds after_requests{50};

}  // namespace

ServerMover::ServerMover(coord::Client& client, std::string node, const Credentials& credentials)
    : client_(client),
      node_(std::move(node)),
      credentials_(credentials),
      plan_(node_),
      timer_(client.io()) {}

void ServerMover::update() {
    auto fleet = fleet_of(credentials_);
    fleet.agents = agents_;
    for (auto& server : fleet.servers) server.is_well = !unwell_.contains(server.address);
    if (fleet == fleet_) return;
    fleet_ = std::move(fleet);
    const auto ranked = connect_string(rank_servers(node_, fleet_));
    if (!client_.rank_servers(ranked, reconnect_spread(fleet_)))
        coord::logger("agent.authority").error("servers not followed: their list is malformed");
    plan();
}

void ServerMover::publish(const bulletins::Bulletins& bulletins) {
    agents_ = bulletins.hosts.known;
    unwell_.clear();
    for (const auto& server : bulletins.core.servers) {
        const auto place = net::parse_host_port(server.address);
        if (place && (!server.is_connected || server.is_late || server.is_full))
            unwell_.insert(place->host);
    }
    update();
}

void ServerMover::on_session_state(coord::SessionState state) {
    if (state != coord::SessionState::connected) plan_.disconnected();
    plan();
}

void ServerMover::stop() {
    is_stopped_ = true;
    timer_.cancel();
}

void ServerMover::plan() {
    timer_.cancel();
    const auto server = client_.server();
    if (server.empty() || is_stopped_) return;
    if (auto move = plan_.next(fleet_, server, std::chrono::steady_clock::now()))
        move_at(std::move(*move));
}

void ServerMover::move_at(MovePlan::Move move) {
    timer_.expires_at(move.at);
    timer_.async_wait([this, to = std::move(move.to)](const auto& cancelled) {
        if (cancelled || is_stopped_ || client_.server().empty()) return;
        if (client_.move_to(connect_string({to}))) return plan_.tried();
        move_at({to, std::chrono::steady_clock::now() + after_requests});
    });
}

}  // namespace agent::authority
