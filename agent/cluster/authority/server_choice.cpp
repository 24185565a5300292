#include "agent/cluster/authority/server_choice.hpp"

#include <algorithm>
#include <cstdint>
#include <functional>
#include <tuple>
#include <utility>

namespace agent::authority {
namespace {

using std::chrono::milliseconds;

constexpr milliseconds between_reconnects{2};  // at one server: about a TLS handshake

// The hash of a string is not made for this use, so the bits are mixed as in SplitMix64.
std::uint64_t mix_bits(std::uint64_t bits) {
    bits = (bits ^ (bits >> 30U)) * 0xBF58476D1CE4E5B9U;
    bits = (bits ^ (bits >> 27U)) * 0x94D049BB133111EBU;
    return bits ^ (bits >> 31U);
}

std::uint64_t score_of(std::string_view node, std::string_view server) {
    const std::hash<std::string_view> hash;
    return mix_bits(mix_bits(hash(node)) + hash(server));
}

bool has_standbys_for_all(const Fleet& fleet) {
    const auto is_standby = [](const ChoosableServer& server) { return server.is_standby; };
    const auto count = std::count_if(fleet.servers.begin(), fleet.servers.end(), is_standby);
    return static_cast<std::size_t>(count) >= standbys_for_all;
}

// Counts the servers that have agents now.
std::size_t count_takers(const Fleet& fleet) {
    const auto takes = [only_standbys = has_standbys_for_all(fleet)](const auto& server) {
        return server.is_well && (server.is_standby || !only_standbys);
    };
    return static_cast<std::size_t>(
        std::count_if(fleet.servers.begin(), fleet.servers.end(), takes));
}

// Returns the stand-bys that are well and that the node prefers to `current`, the best one first.
// The health of `current` does not count: a stand-by that lags sends its agents away itself.
std::vector<std::string>
find_better(std::string_view node, const Fleet& fleet, const std::string& current) {
    if (!has_standbys_for_all(fleet)) return {};
    Fleet better;
    std::uint64_t to_beat = 0;
    for (const auto& server : fleet.servers)
        if (server.address == current && server.is_standby) to_beat = score_of(node, current);
    for (const auto& server : fleet.servers) {
        if (server.is_standby && server.is_well && score_of(node, server.address) > to_beat)
            better.servers.push_back(server);
    }
    return rank_servers(node, better);
}

}  // namespace

std::vector<std::string> rank_servers(std::string_view node, const Fleet& fleet) {
    const bool prefers_standbys = has_standbys_for_all(fleet);
    std::vector<std::tuple<bool, bool, std::uint64_t, std::string_view>> ranks;
    for (const auto& [address, is_standby, is_well] : fleet.servers)
        ranks.emplace_back(
            is_well, is_standby && prefers_standbys, score_of(node, address), address);
    std::sort(ranks.begin(), ranks.end(), std::greater());
    std::vector<std::string> addresses;
    for (const auto& rank : ranks) addresses.emplace_back(std::get<std::string_view>(rank));
    return addresses;
}

milliseconds reconnect_spread(const Fleet& fleet) {
    const auto takers = std::max<std::size_t>(count_takers(fleet), 2);
    const auto for_each_other = fleet.agents / takers / (takers - 1);
    return between_reconnects * static_cast<std::int64_t>(for_each_other);
}

MovePlan::MovePlan(std::string node) : node_(std::move(node)) {}

std::optional<MovePlan::Move>
MovePlan::next(const Fleet& fleet, const std::string& server, Time now) {
    const auto better = find_better(node_, fleet, server);
    const auto best = better.empty() ? std::string() : better.front();
    if (from_ != server || best_ != best) tries_ = 0;
    from_ = server;
    best_ = best;
    if (better.empty()) return planned_ = std::nullopt;
    const auto& to = better[tries_ % better.size()];
    if (planned_ && planned_->to == to) return planned_;
    // All agents of that stand-by may want to go there. Each draws its place in their line.
    const auto line = std::max<std::size_t>(fleet.agents / count_takers(fleet), 1);
    const auto place = static_cast<std::int64_t>(mix_bits(score_of(node_, to)) % line);
    return planned_ = Move{to, now + backoff.after(tries_) + between_arrivals * place};
}

}  // namespace agent::authority
