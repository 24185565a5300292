#include "agent/cluster/authority/replacement.hpp"

#include "agent/cluster/authority/invitation_store.hpp"
#include "coord/base/async.hpp"
#include "coord/base/log.hpp"

#include <algorithm>
#include <string>
#include <utility>
#include <variant>
#include <vector>

namespace agent::authority {

coord::Task<std::variant<coord::Op, Refusal>>
begin_replacement(const AuthorityTree& tree, MakeAuthority replace, std::string revoked) {
    const auto found = co_await tree.client.get_data(tree.path("current"));
    const auto all = co_await tree.list();
    if (!found || !all) co_return Refusal{no_answer};
    const auto authority = key_of(tree.credentials.authority.certificate);
    // Hosts that have followed another server's new authority would not trust a second successor.
    if (const auto now = decode_current_authority(found->data);
        now.key != authority && now.until_ms != 0)
        co_return Refusal{"the cluster's certificate authority is already being replaced, and this "
                          "server has not adopted the new one yet: try again in a moment"};
    std::vector<std::string> servers;
    for (const auto& one : *all) {
        // A late host would be locked out. Only the revocation of a server cannot wait for agents.
        const bool is_agent = one.host.role == HostRole::agent;
        if (one.key == revoked || (is_agent && !revoked.empty())) continue;
        if (tree.credentials.authority.former && one.authority != authority) {
            const bool is_forgotten = co_await tree.is_forgotten(one);
            if (is_forgotten) continue;
            const std::string way_out = is_agent ? "revoke" : "remove and revoke";
            co_return Refusal{
                "the cluster's certificate authority is already being replaced, and " +
                one.host.node +
                " has not adopted the new one yet: wait a minute. If that does not help, start it, "
                "make room on its disk, or " +
                way_out + " it first"};
        }
        if (!is_agent) servers.push_back(one.key);
    }
    const auto next = replace(std::move(servers));
    const CurrentAuthority current{key_of(next.certificate),
                                   tree.clock_ms() + in_ms(authority_followed)};
    co_return coord::SetDataOp{tree.path("current"), encode(current), found->stat.version};
}

coord::Task<std::variant<std::monostate, Refusal>> replace_in_tree(const AuthorityTree& tree,
                                                                   MakeAuthority replace) {
    auto next = co_await begin_replacement(tree, std::move(replace), std::string());
    if (const auto* refusal = std::get_if<Refusal>(&next)) co_return *refusal;
    std::vector<coord::Op> ops{std::get<coord::Op>(std::move(next))};
    const auto done = co_await tree.client.multi(std::move(ops));
    if (!done || done->first_error() != coord::Errc::ok) co_return Refusal{no_answer};
    co_await forget_tokens(tree);
    co_return std::monostate();
}

coord::Task<AuthorityChange> find_replacement(const AuthorityTree& tree) {
    const auto found = co_await tree.client.get_data(tree.path("current"));
    const auto current = found ? decode_current_authority(found->data) : CurrentAuthority();
    if (current.until_ms == 0) co_return AuthorityChange();
    const auto all = co_await tree.list();
    if (!all) co_return AuthorityChange();
    AuthorityChange change{{}, current.until_ms};
    for (const auto& one : *all) {
        if (one.authority != current.key) change.late.push_back(one.host.node);
    }
    std::sort(change.late.begin(), change.late.end());
    co_return change;
}

coord::Task<void> end_replacement(const AuthorityTree& tree) {
    const auto found = co_await tree.client.get_data(tree.path("current"));
    const CurrentAuthority current{key_of(tree.credentials.authority.certificate)};
    if (!found || decode_current_authority(found->data).key != current.key) co_return;
    const auto change = co_await find_replacement(tree);
    if (change.until_ms == 0) co_return;
    std::vector<AdmittedHost> given_up;
    for (const auto& node : change.late) {
        const auto host = co_await tree.find(node);
        const auto* listed = std::get_if<AdmittedHost>(&host);
        if (listed == nullptr && !std::get<Refusal>(host).is_unknown) co_return;
        if (listed == nullptr || listed->authority == current.key) continue;
        const bool is_forgotten = co_await tree.is_forgotten(*listed);
        if (!is_forgotten && tree.clock_ms() < change.until_ms) co_return;
        given_up.push_back(*listed);
    }
    for (const auto& listed : given_up)
        static_cast<void>(co_await tree.remove(listed, std::vector<coord::Op>()));
    const auto ended =
        co_await tree.client.set_data(tree.path("current"), encode(current), found->stat.version);
    if (ended)
        coord::logger("agent.authority")
            .info("the previous certificate authority is no longer accepted");
}

}  // namespace agent::authority
