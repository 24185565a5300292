// Tested by: tests/system/replays_test.py
#include "agent/cluster/authority/server_fallback.hpp"

#include "agent/base/net/endpoint.hpp"
#include "agent/cluster/authority/cluster_config.hpp"
#include "agent/cluster/authority/credentials.hpp"

#include <algorithm>
#include <utility>

namespace agent::authority {
namespace {

constexpr std::chrono::milliseconds look_at_own_server_every{500};
constexpr std::chrono::milliseconds election_lasts_max{1500};
constexpr std::chrono::seconds leader_is_steady_after{5};
constexpr std::chrono::seconds full_server_left_every{30};  // if no other server takes the session

std::vector<std::string> list_linked(const coord::MembershipAnswer& list, std::uint64_t own) {
    std::vector<std::string> linked;
    for (const auto& server : list.servers) {
        const auto place = net::parse_host_port(server.address);
        if (place && server.connected && server.member != own && !server.is_full)
            linked.push_back(place->host);
    }
    return linked;
}

}  // namespace

ServerFallback::ServerFallback(coord::Client& client, ServerFallbackOptions options)
    : client_(client),
      options_(std::move(options)),
      ranked_(options_.own),
      watching_(client.io(),
                "own server",
                {.every = look_at_own_server_every},
                [this](const auto& run) { return watch(run); }) {}

void ServerFallback::on_session_state(coord::SessionState /*state*/) {
    const auto server = client_.server();
    const bool is_away = !server.empty() && !client_.is_dialled();
    const std::lock_guard lock(mutex_);
    if (is_away)
        away_ = {server,
                 last_leader_.empty() ? net::format(net::HostPort{server, peer_tls_port})
                                      : last_leader_};
    is_away_ = is_away;
}

ServerFallback::Whereabouts ServerFallback::find_whereabouts() const {
    const std::lock_guard lock(mutex_);
    return away_;
}

void ServerFallback::rank(std::vector<std::string> others, bool prefers_own) {
    others_ = std::move(others);
    auto ranked = options_.own;
    if (!others_.empty())
        ranked = prefers_own ? ranked + "," + connect_string(others_)
                             : connect_string(others_) + "," + ranked;
    if (std::exchange(ranked_, ranked) != ranked)
        static_cast<void>(client_.rank_servers(ranked, {}));
}

coord::Task<void> ServerFallback::watch(coord::Loop::Run run) {
    const auto now = Clock::now();
    const auto leader_now = options_.leader();
    const bool has_leader = !leader_now.empty();
    const bool is_well = has_leader && !options_.is_full();
    if (std::exchange(was_well_, is_well) != is_well) since_ = now;
    if (has_leader) last_leader_ = leader_now;
    if (is_well) {
        rank(is_away_ ? others_ : std::vector<std::string>(), true);
        // It refuses the session until it has caught up, so wait as long before the next attempt.
        if (is_away_ && now - since_ >= leader_is_steady_after && client_.move_to(options_.own))
            since_ = now;
        co_return;
    }
    if (now - since_ < election_lasts_max || (has_leader && (is_away_ || now < stays_until_)))
        co_return;
    const auto list = co_await options_.list_servers();
    if (run.has_ended() || options_.leader() != leader_now) co_return;
    auto linked = list_linked(list, options_.member());
    // A full server would not take the session back.
    if (options_.is_full() && !options_.others_have_room(list)) linked.clear();
    // A link that has gone silent counts as connected for some seconds.
    const auto leader = net::parse_host_port(last_leader_).value_or(net::HostPort()).host;
    std::ranges::stable_partition(linked, [&](const auto& host) { return host != leader; });
    rank(std::move(linked), false);
    if (others_.empty() || is_away_) co_return;
    client_.leave_if_silent({});
    stays_until_ = now + full_server_left_every;
}

Problems ServerFallback::problems() const {
    if (!is_away_ || options_.is_full()) return {};  // A full disk is a problem of its own.
    return {{.name = "server_cut_off",
             .text = "its server has lost the leader, so its agent uses another server",
             .severity = Severity::notice,
             .next = "roster servers"}};
}

}  // namespace agent::authority
