#include "agent/cluster/authority/token_watch.hpp"

#include "agent/cluster/authority/authority_tree.hpp"
#include "agent/cluster/authority/host_token_store.hpp"
#include "agent/cluster/authority/invitation.hpp"
#include "agent/cluster/authority/invitation_store.hpp"
#include "coord/base/async.hpp"
#include "coord/base/encoding.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <variant>
#include <vector>

namespace agent::authority {

std::string warn_of_end(const Invitation& token, std::int64_t now_ms) {
    const bool is_counted = token.hosts > 0;
    if (!token.is_in_files || (is_counted && token.used >= token.hosts)) return {};
    if (is_counted && 10 * token.used >= 9 * token.hosts)
        return fmt::format("has admitted {} of its {} hosts", token.used, token.hosts);
    const auto left_ms = token.until_ms - now_ms;
    const auto near_ms =
        std::min(in_ms(std::chrono::days(14)), (token.until_ms - token.since_ms) / 4);
    if (left_ms < 0 || left_ms > near_ms) return {};
    const auto days = left_ms / in_ms(std::chrono::days(1)) + 1;
    return days == 1 ? "expires within a day" : fmt::format("expires within {} days", days);
}

void TokenWatch::note_refused(const std::string& host, const std::string& why, Time now) {
    constexpr std::size_t hosts_max = 1000;
    std::erase_if(refused_, [&](const auto& one) { return now - one.second.last > told_for; });
    if (refused_.size() >= hosts_max && !refused_.contains(host)) return;
    auto& refused = refused_.try_emplace(host, Refused{now, now, {}}).first->second;
    refused = {refused.first, now, why};
    tell(now);
}

void TokenWatch::note_admitted(const std::string& host, Time now) {
    if (refused_.erase(host) > 0) tell(now);
}

void TokenWatch::tell(Time now) {
    const auto counts = [&](const auto& one) {
        return one.second.last - one.second.first >= told_after && now - one.second.last < told_for;
    };
    const auto first = std::ranges::find_if(refused_, counts);
    if (first == refused_.end()) return static_cast<void>(host_refused_.clear());
    const auto others = std::ranges::count_if(refused_, counts) - 1;
    const auto text = fmt::format("it refuses the host {}{}: {}",
                                  first->first,
                                  others == 0 ? "" : fmt::format(", and {} more", others),
                                  first->second.why);
    host_refused_.raise(coord::printable(text), told_for);
}

coord::Task<void> TokenWatch::look_at_tokens(const AuthorityTree& tree) {
    if (tree.cluster.voters > 0 || !tree.cluster.tokens.empty()) {
        const auto is_distrusted = co_await is_secret_distrusted(tree);
        if (is_distrusted == true) distrusted_.raise(secret_is_distrusted);
        if (is_distrusted == false) distrusted_.clear();
    }
    const auto invitations = co_await read_invitations(tree);
    const auto* const open = std::get_if<std::vector<Invitation>>(&invitations);
    if (open == nullptr) co_return;
    auto tokens = co_await list_host_tokens(tree);
    tokens.insert(tokens.end(), open->begin(), open->end());
    for (const auto& token : tokens) {
        const auto end = warn_of_end(token, tree.clock_ms());
        if (end.empty()) continue;
        const auto then =
            token.hosts == 0 ? "" : ", and then run 'roster invite revoke " + token.id + "'";
        co_return token_ending_.raise(fmt::format(
            "new hosts will soon be refused, because the token {} {}: give them another token{}",
            token.id,
            end,
            then));
    }
    token_ending_.clear();
}

}  // namespace agent::authority
