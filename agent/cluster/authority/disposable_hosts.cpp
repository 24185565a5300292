// Tested by: tests/system/replaced_servers_test.py
// Its rules are tested in tests/agent/cluster/authority/host_token_test.cpp.
#include "agent/cluster/authority/disposable_hosts.hpp"

#include "agent/base/model/service.hpp"
#include "agent/cluster/authority/authority_tree.hpp"
#include "agent/cluster/authority/certificates.hpp"
#include "agent/cluster/authority/host_token.hpp"
#include "coord/base/async.hpp"
#include "coord/base/path_component.hpp"

#include <chrono>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace agent::authority {
namespace {

constexpr std::chrono::seconds connects_within{15};
// Somebody may be working on a drained host, so it keeps its drains for as long as other hosts stay.
constexpr std::chrono::hours drained_kept_for{72};

std::string drains_of(const std::string& node) {
    return "/roster/drained/" + escape_component(node);
}

// Returns the sidecar or disposable host with this name. Removes the mark of one that is not listed.
coord::Task<std::optional<AdmittedHost>> find_marked(const AuthorityTree& tree, std::string node) {
    const auto key = co_await tree.client.get_data(tree.path(sidecar_of(node)));
    if (!key) co_return std::nullopt;
    const auto found = co_await tree.client.get_data(tree.path("keys/" + key->data));
    if (!found && found.error() != coord::Errc::no_node) co_return std::nullopt;
    auto listed = AdmittedHost::decode(found ? found->data : "");
    if (!found || listed.host.role == HostRole::server) {
        static_cast<void>(co_await tree.client.remove(tree.path(sidecar_of(node))));
        co_return std::nullopt;
    }
    listed.key = key->data;
    listed.version = found->stat.version;
    co_return listed;
}

coord::Task<void>
delist_marked(const AuthorityTree& tree, AdmittedHost listed, std::vector<coord::Op> also) {
    also.emplace_back(coord::RemoveOp{tree.path(sidecar_of(listed.host.node))});
    also.emplace_back(coord::RemoveOp{tree.path(claim_of(listed.host.node))});
    also.emplace_back(coord::RemoveOp{tree.path("keys/" + listed.key), listed.version});
    static_cast<void>(co_await tree.client.multi(std::move(also)));
}

}  // namespace

coord::Task<bool> free_name(const AuthorityTree& tree, AdmittedHost successor) {
    const auto listed = co_await find_marked(tree, successor.host.node);
    if (!listed) co_return true;
    const bool is_disposable = !listed->token.empty();
    if (is_disposable && !succeeds(successor.token, listed->token)) co_return true;
    const bool is_here = co_await tree.has_session(listed->host.node);
    const bool is_new = tree.clock_ms() - listed->certified_ms() < in_ms(connects_within);
    if (is_here || (is_disposable && is_new)) co_return !is_disposable;
    co_await delist_marked(tree, *listed, std::vector<coord::Op>());
    co_return true;
}

coord::Task<std::vector<coord::Op>> end_drains(const AuthorityTree& tree, std::string node) {
    std::vector<coord::Op> ops;
    const auto found = co_await tree.client.get_children(drains_of(node));
    if (!found) co_return ops;
    for (const auto& child : found->names)
        ops.emplace_back(coord::RemoveOp{drains_of(node) + "/" + child});
    ops.emplace_back(coord::RemoveOp{drains_of(node)});
    co_return ops;
}

coord::Task<void> delist_forgotten(const AuthorityTree& tree) {
    const auto marked = co_await tree.client.get_children(tree.path("sidecars"));
    if (!marked || marked->names.empty()) co_return;
    const auto hosts = co_await tree.client.get_children(std::string(hosts_root));
    if (!hosts) co_return;
    std::set<std::string> known;
    for (const auto& name : hosts->names)
        known.insert(fold_case(coord::read_component(name).value_or("")));
    for (const auto& name : marked->names) {
        const auto node = coord::read_component(name).value_or("");
        if (known.contains(node)) continue;
        const auto listed = co_await find_marked(tree, node);
        if (!listed) continue;
        const bool is_forgotten = co_await tree.is_forgotten(*listed);
        if (!is_forgotten) continue;
        std::vector<coord::Op> ops;
        if (!listed->token.empty()) {
            const auto drains = co_await tree.client.exists(drains_of(listed->host.node));
            if (drains && tree.clock_ms() - drains->mtime < in_ms(drained_kept_for)) continue;
            ops = co_await end_drains(tree, listed->host.node);
        }
        co_await delist_marked(tree, *listed, std::move(ops));
    }
}

}  // namespace agent::authority
