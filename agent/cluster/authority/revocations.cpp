#include "agent/cluster/authority/revocations.hpp"

#include "agent/base/model/service.hpp"
#include "agent/cluster/authority/host_token_store.hpp"
#include "agent/cluster/authority/invitation_store.hpp"
#include "agent/cluster/authority/replaced_servers.hpp"
#include "coord/base/async.hpp"
#include "coord/base/fallible.hpp"
#include "coord/base/path_component.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <cstddef>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

namespace agent::authority {
namespace {

// Whether the revocation with this name also counts for the shared secret, which never expires.
bool bars_secret(std::string_view revocation, const config::ClusterConfig& cluster) {
    const auto text = coord::read_component(revocation).value_or("");
    const auto is_its_name = [&](const std::string& server) {
        return ("host " + fold_case(server) + ".").starts_with(text + ".");
    };
    return !text.starts_with("host ") || cluster.voters > 0 || !cluster.tokens.empty() ||
           std::ranges::any_of(cluster.servers, is_its_name);
}

// Returns the stats of the children of `below`, by their paths.
coord::Task<std::optional<std::map<std::string, coord::Stat>>>
stat_children(const AuthorityTree& tree, std::string below) {
    const auto children = co_await tree.client.get_children(tree.path(below));
    if (!children) co_return std::nullopt;
    std::vector<std::string> paths;
    for (const auto& name : children->names) paths.push_back(tree.path(below) + "/" + name);
    const auto found = co_await tree.client.get_data_of(paths);
    if (!found) co_return std::nullopt;
    std::map<std::string, coord::Stat> stats;
    for (std::size_t i = 0; i < paths.size(); ++i) {
        const auto& one = found->at(i);
        if (!one && one.error() != coord::Errc::no_node) co_return std::nullopt;
        if (one) stats.emplace(paths[i], one->stat);
    }
    co_return stats;
}

// A revocation bars only the invitations that are older than it; see Admissions::enter_invited().
coord::Task<coord::Fallible> make_room_to_revoke(const AuthorityTree& tree, CertifiedHost host) {
    constexpr std::size_t removals_at_once = 500;
    const auto fits = [&](std::size_t count) {
        return count + revocations_of(host).size() <= revocations_max;
    };
    const auto parent = co_await tree.client.exists(tree.path("revoked"));
    if (!parent && parent.error() != coord::Errc::no_node) co_return coord::failure(no_answer);
    if (!parent || fits(static_cast<std::size_t>(parent->num_children)))
        co_return coord::Fallible();
    const auto revocations = co_await stat_children(tree, "revoked");
    const auto open = co_await forget_invitations(tree, tree.clock_ms());
    const auto invitations = co_await stat_children(tree, "invitations");
    if (!revocations || !open || !invitations) co_return coord::failure(no_answer);
    const auto name_of = [](const std::string& znode) {
        return znode.substr(znode.rfind('/') + 1);
    };
    const auto oldest = std::ranges::min_element(
        *invitations, {}, [](const auto& one) { return one.second.czxid; });
    const bool has_invitation = oldest != invitations->end();
    std::vector<coord::Op> ops;
    for (const auto& [znode, stat] : *revocations) {
        const bool bars_token = has_invitation && stat.czxid > oldest->second.czxid;
        if (!bars_token && !bars_secret(name_of(znode), tree.cluster))
            ops.emplace_back(coord::RemoveOp{znode});
    }
    const auto left = revocations->size() - ops.size();
    while (!ops.empty()) {
        const auto from =
            ops.end() - static_cast<std::ptrdiff_t>(std::min(ops.size(), removals_at_once));
        std::vector<coord::Op> some(from, ops.end());
        ops.erase(from, ops.end());
        const auto done = co_await tree.client.multi(std::move(some));
        if (!done || done->first_error() != coord::Errc::ok) co_return coord::failure(no_answer);
    }
    if (fits(left) || host.role == HostRole::server) co_return coord::Fallible();
    auto why = fmt::format("the cluster cannot block more than {} revoked names", revocations_max);
    if (has_invitation) {
        why +=
            ", and an open invitation would let them in again: first run 'roster invite revoke " +
            invitation_id(name_of(oldest->first)) + "'";
    }
    co_return coord::failure(std::move(why));
}

// The znodes have the host's key, so that the host itself can be told.
coord::Task<bool> note_revoked(const AuthorityTree& tree, AdmittedHost listed) {
    auto znodes = revocations_of(listed.host);
    znodes.insert(znodes.begin(), "revoked");
    for (const auto& znode : znodes) {
        const auto content = znode == znodes.front() ? std::string() : listed.key;
        std::vector<coord::Op> ops{create_for_servers(tree.path(znode), content)};
        const auto made = co_await tree.client.multi(std::move(ops));
        if (!made) co_return false;
        if (made->first_error() == coord::Errc::node_exists && !content.empty())
            static_cast<void>(co_await tree.client.set_data(tree.path(znode), content));
        else if (made->first_error() != coord::Errc::ok &&
                 made->first_error() != coord::Errc::node_exists)
            co_return false;
    }
    co_return true;
}

// `is_listed` is false for a server that has been replaced. Another host may have taken its name.
coord::Task<std::variant<HostRole, Refusal>> revoke_server(const AuthorityTree& tree,
                                                           AdmittedHost server,
                                                           bool is_listed,
                                                           MakeAuthority replace) {
    auto next = co_await begin_replacement(tree, std::move(replace), server.key);
    if (const auto* refusal = std::get_if<Refusal>(&next)) co_return *refusal;
    const auto holder = co_await tree.client.exists(tree.path(claim_of(server.host.node)));
    if (is_listed || !holder) {
        const bool is_noted = co_await note_revoked(tree, server);
        if (!is_noted) co_return Refusal{no_answer};
    }
    const bool is_distrusted = co_await distrust_secret(tree);
    if (!is_distrusted)
        co_return Refusal{"the servers' secret cannot be marked as distrusted: check that this "
                          "server can read cluster.secret_file, and try again"};
    std::vector<coord::Op> ops{std::get<coord::Op>(std::move(next))};
    co_await forget_tokens(tree);  // A repeated command cannot tell that the host was a server.
    std::variant<HostRole, Refusal> done = HostRole::server;
    if (is_listed) {
        done = co_await tree.remove(server, std::move(ops));
    } else {
        ops.emplace_back(coord::RemoveOp{tree.path("replaced/" + server.key)});
        const auto made = co_await tree.client.multi(std::move(ops));
        if (!made || made->first_error() != coord::Errc::ok) done = Refusal{no_answer};
    }
    if (std::holds_alternative<HostRole>(done)) co_await forget_tokens(tree);
    co_return done;
}

}  // namespace

std::string revocation_of(const std::string& node) {
    return "revoked/" + escape_component("host " + fold_case(node));
}

std::vector<std::string> revocations_of(const CertifiedHost& host) {
    std::vector<std::string> all{revocation_of(host.node)};
    if (host.role == HostRole::agent) return all;
    for (const auto& address : host.addresses)
        all.push_back("revoked/" + escape_component("server " + address));
    return all;
}

coord::Task<bool> was_revoked(const AuthorityTree& tree, std::string node, std::string key) {
    const auto noted = co_await tree.client.get_data(tree.path(revocation_of(node)));
    co_return noted && noted->data == key;
}

coord::Task<std::variant<HostRole, Refusal>> revoke_host(const AuthorityTree& tree,
                                                         std::string node,
                                                         coord::MembershipAnswer core,
                                                         MakeAuthority replace) {
    auto found = co_await tree.find(node);
    const bool is_listed = std::holds_alternative<AdmittedHost>(found);
    if (!is_listed) {
        if (!std::get<Refusal>(found).is_unknown) co_return std::get<Refusal>(found);
        const auto replaced = co_await tree.list("replaced");
        const auto noted = co_await tree.client.get_data(tree.path(revocation_of(node)));
        if (!replaced || (!noted && noted.error() != coord::Errc::no_node))
            co_return Refusal{no_answer};
        const auto* const former = find_server(*replaced, node);
        // A repeated command for a later host of that name does not mean the replaced server.
        if (noted && (former == nullptr || noted->data != former->key)) co_return HostRole::agent;
        if (former == nullptr) co_return std::get<Refusal>(found);
        found = *former;  // It still knows the authority's key.
    }
    const auto& host = std::get<AdmittedHost>(found);
    const auto room = co_await make_room_to_revoke(tree, host.host);
    if (room.failed()) co_return Refusal{room.why()};
    if (host.host.role == HostRole::agent) {
        const bool is_noted = co_await note_revoked(tree, host);
        if (!is_noted) co_return Refusal{no_answer};
        co_return co_await tree.remove(host, std::vector<coord::Op>());
    }
    if (host.key == key_of(tree.credentials.certificate))
        co_return Refusal{"this is " + node + " itself: run the command on another server"};
    if (core.servers.empty()) co_return Refusal{no_answer};
    // Only the id names the host's server: another host may have the same address.
    const auto is_its = [&host](const coord::ListedServer& one) {
        return one.member == host.host.member && one.role != coord::ListedServer::Role::waiting;
    };
    if (std::any_of(core.servers.begin(), core.servers.end(), is_its)) {
        co_return Refusal{fmt::format(
            "{} is still a server of the core: run 'roster servers remove {:016x}' first",
            node,
            host.host.member)};
    }
    co_return co_await revoke_server(tree, host, is_listed, std::move(replace));
}

}  // namespace agent::authority
