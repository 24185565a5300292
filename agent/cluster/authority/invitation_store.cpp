#include "agent/cluster/authority/invitation_store.hpp"

#include "agent/base/net/endpoint.hpp"
#include "agent/cluster/authority/cluster_config.hpp"
#include "coord/base/async.hpp"
#include "coord/base/log.hpp"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <limits>
#include <optional>
#include <string>
#include <utility>
#include <variant>
#include <vector>

namespace agent::authority {
namespace {

constexpr std::size_t invitations_max = 1000;  // open ones
// An expired token may still be in an image. Its hosts are then not taken for strangers.
constexpr std::chrono::days expired_kept_for{90};

// Release 0.3.0 cannot read a token with several servers, nor use a server that has a name.
std::vector<std::string> inviting_servers(const Credentials& own,
                                          const config::ClusterConfig& cluster) {
    constexpr std::size_t servers_max = 5;
    std::vector<std::string> servers{own.address};
    if (net::is_ip_address(own.address) && cluster.voters == 0) return servers;
    for (const auto* list : {&cluster.servers, &own.servers}) {
        for (const auto& server : *list)
            if (servers.size() < servers_max && std::ranges::find(servers, server) == servers.end())
                servers.push_back(server);
    }
    return servers;
}

}  // namespace

coord::Task<std::variant<JoinToken, Refusal>> create_invitation(const AuthorityTree& tree,
                                                                InvitationTerms terms) {
    const auto role = terms.role;
    const auto open = co_await forget_invitations(tree, tree.clock_ms(), expired_kept_for);
    if (!open) co_return Refusal{no_answer};
    if (*open >= invitations_max)
        co_return Refusal{"there are 1000 open invitations: 'roster invite list' shows them"};
    JoinToken token{role,
                    key_of(tree.credentials.authority.certificate).substr(0, 2 * token_part_bytes),
                    make_secret(),
                    connect_string(inviting_servers(tree.credentials, tree.cluster))};
    const Invitation invitation{.role = role,
                                .until_ms = tree.clock_ms() + in_ms(terms.lasts),
                                .hosts = terms.hosts,
                                .by = terms.by,
                                .is_disposable = terms.is_disposable};
    std::vector<coord::Op> ops{
        create_for_servers(tree.path("invitations/" + hash_of(token.secret)), encode(invitation))};
    const auto made = co_await tree.client.multi(std::move(ops));
    if (!made || made->first_error() != coord::Errc::ok) co_return Refusal{no_answer};
    coord::logger("agent.authority")
        .info("host invited role={} hosts={}", format(role), terms.hosts);
    co_return token;
}

coord::Task<std::variant<std::vector<Invitation>, Refusal>>
read_invitations(const AuthorityTree& tree) {
    const auto all = co_await tree.client.get_children(tree.path("invitations"));
    if (!all) co_return Refusal{no_answer};
    std::vector<std::string> paths;
    for (const auto& name : all->names) paths.push_back(tree.path("invitations/" + name));
    const auto found = co_await tree.client.get_data_of(std::move(paths));
    if (!found) co_return Refusal{no_answer};
    std::vector<Invitation> open;
    for (std::size_t i = 0; i < found->size(); ++i) {
        auto invitation = found->at(i) ? decode_invitation(found->at(i)->data) : Invitation();
        invitation.id = invitation_id(all->names[i]);
        if (found->at(i)) invitation.since_ms = found->at(i)->stat.ctime;
        if (invitation.until_ms >= tree.clock_ms()) open.push_back(std::move(invitation));
    }
    std::sort(open.begin(), open.end(), [](const auto& a, const auto& b) {
        return a.until_ms < b.until_ms;
    });
    co_return open;
}

coord::Task<std::variant<std::monostate, Refusal>> remove_invitation(const AuthorityTree& tree,
                                                                     std::string id) {
    const auto all = co_await tree.client.get_children(tree.path("invitations"));
    if (!all) co_return Refusal{no_answer};
    const auto name = std::find_if(all->names.begin(), all->names.end(), [&id](const auto& hash) {
        return invitation_id(hash) == id;
    });
    if (name == all->names.end())
        co_return Refusal{"there is no such invitation: see 'roster invite list'", true};
    const auto removed = co_await tree.client.remove(tree.path("invitations/" + *name));
    if (!removed && removed.error() != coord::Errc::no_node) co_return Refusal{no_answer};
    co_return std::monostate();
}

coord::Task<std::optional<std::size_t>> forget_invitations(const AuthorityTree& tree,
                                                           std::int64_t before_ms,
                                                           std::chrono::days in_files_kept_for) {
    const auto all = co_await tree.client.get_children(tree.path("invitations"));
    if (!all) co_return std::nullopt;
    std::size_t left = 0;
    for (const auto& name : all->names) {
        const auto one = tree.path("invitations/" + name);
        const auto found = co_await tree.client.get_data(one);
        const auto invitation = found ? decode_invitation(found->data) : Invitation();
        const bool is_old = found && invitation.until_ms < before_ms;
        left += is_old ? 0 : 1;
        const bool is_kept = invitation.is_in_files && invitation.hosts > 1 &&
                             invitation.until_ms + in_ms(in_files_kept_for) >= before_ms;
        if (is_old && !is_kept) static_cast<void>(co_await tree.client.remove(one));
    }
    co_return left;
}

coord::Task<void> forget_tokens(const AuthorityTree& tree) {
    static_cast<void>(co_await forget_invitations(tree, std::numeric_limits<std::int64_t>::max()));
}

}  // namespace agent::authority
