// Tested by: tests/system/replaced_servers_test.py
#include "agent/cluster/authority/replaced_servers.hpp"

#include "agent/base/model/service.hpp"
#include "agent/base/net/endpoint.hpp"
#include "agent/cluster/authority/authority_tree.hpp"
#include "agent/cluster/authority/certificates.hpp"
#include "agent/cluster/authority/cluster_door.hpp"
#include "agent/cluster/authority/credentials.hpp"
#include "agent/cluster/authority/founding.hpp"
#include "coord/base/async.hpp"
#include "coord/base/log.hpp"
#include "coord/base/membership.hpp"
#include "coord/server/member_orders.hpp"
#include "coord/server/member_plans.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <utility>
#include <variant>
#include <vector>

namespace agent::authority {
namespace {

using OrderKind = coord::MembershipOrder::Kind;
using SwapStep = ServerSwap::Step;

constexpr std::size_t replaced_max = 100;

std::string id_in_core(std::uint64_t member) { return fmt::format("{:016x}", member); }

// Returns null if the server is not a member.
const coord::ListedServer* find_in_core(const coord::MembershipAnswer& core,
                                        const AdmittedHost& server) {
    const auto at =
        std::ranges::find(core.servers, server.host.member, &coord::ListedServer::member);
    const bool is_member =
        at != core.servers.end() && at->role != coord::ListedServer::Role::waiting;
    return is_member ? &*at : nullptr;
}

coord::Task<bool>
delist_removed(const AuthorityTree& tree, const ServerOrders& core, AdmittedHost server) {
    auto ops = co_await delist_server(tree, server);
    const auto done = co_await tree.client.multi(std::move(ops));
    if (!done || done->first_error() != coord::Errc::ok) co_return false;
    coord::logger("agent.authority").warn("replaced server delisted node={}", server.host.node);
    if (core.note)
        core.note(server.host.node, server.is_retired ? "by an operator" : "it was dead");
    if (server.is_retired) co_await core.retire(server.host.node);  // It may be running.
    co_return true;
}

coord::Task<void> delist_by_plans(const AuthorityTree& tree, const ServerOrders& core) {
    const auto members = co_await tree.client.get_data(members_path);
    const auto plans = coord::parse_plans(members ? members->data : "");
    for (const auto& [member, plan] : plans) {
        if (!plan.has_left()) continue;
        const auto id = id_in_core(coord::number(member));
        const auto replaced = co_await tree.list("replaced");
        if (!replaced || find_server(*replaced, id) != nullptr) continue;
        const auto all = co_await tree.list();
        const auto* const listed = all ? find_server(*all, id) : nullptr;
        if (listed == nullptr) continue;
        auto server = *listed;
        server.is_retired = plan.goal == coord::MemberPlan::Goal::retired;
        static_cast<void>(co_await delist_removed(tree, core, std::move(server)));
    }
}

// A new server may have taken the name while the old one is still a member.
coord::Task<void> clear_away(const AuthorityTree& tree,
                             const ServerOrders& core,
                             const coord::MembershipAnswer& members,
                             AdmittedHost former) {
    const auto found = co_await tree.find(former.host.node);
    const auto* const holder = std::get_if<AdmittedHost>(&found);
    if (holder == nullptr) {
        const auto record = host_record_of(former.host.node);
        const auto is_known = co_await tree.client.exists(record);
        if (!is_known || !std::get<Refusal>(found).is_unknown) co_return;
        const bool is_here = co_await tree.has_session(former.host.node);
        if (!is_here) static_cast<void>(co_await tree.client.remove(record));
    } else if (holder->key == former.key) {  // An operator has added it again.
        static_cast<void>(co_await tree.client.remove(tree.path("replaced/" + former.key)));
    } else if (find_in_core(members, former) != nullptr) {
        const auto* const successor = find_in_core(members, *holder);
        if (successor == nullptr) co_return;
        const coord::MembershipOrder swap{
            OrderKind::replace, former.host.member, successor->address};
        static_cast<void>(co_await core.order(swap));
    }
}

ServerSwap report(const coord::MembershipAnswer& answer, ServerSwap swap) {
    using Verdict = coord::MembershipAnswer::Verdict;
    if (answer.verdict != Verdict::done) swap.refusal = answer.why;
    swap.waits = answer.verdict == Verdict::unavailable;
    return swap;
}

// Without a swap, the new server gets a vote if the number of voters is even.
bool has_its_role(const coord::ListedServer& server, const coord::MembershipAnswer& core) {
    constexpr auto voter = coord::ListedServer::Role::voter;
    return server.role == voter ||
           std::ranges::count(core.servers, voter, &coord::ListedServer::role) % 2 == 1;
}

// `successor` is null until a server with that name has been admitted.
coord::Task<ServerSwap> take_step(const ServerOrders& core,
                                  const coord::MembershipAnswer& members,
                                  const AdmittedHost& old,
                                  const AdmittedHost* successor) {
    ServerSwap swap{.member = old.host.member};
    const auto* const leaving = find_in_core(members, old);
    if (successor == &old && leaving != nullptr) {  // The name must be free for the new machine.
        if (leaving->connected)
            co_return ServerSwap{old.host.node +
                                 " is still connected: stop it, wait a few seconds, and try again"};
        swap.step = SwapStep::swaps;
        const coord::MembershipOrder removal{OrderKind::remove, old.host.member, {}};
        const auto answer = co_await core.order(removal);
        co_return report(answer, swap);
    }
    if (successor == nullptr || successor == &old) co_return swap;
    swap.step = SwapStep::catches_up;
    const auto* const coming = find_in_core(members, *successor);
    constexpr auto lag_max = coord::MemberOrders::lag_max;
    if (coming == nullptr || !coming->connected || coming->behind.value_or(lag_max) >= lag_max)
        co_return swap;
    const bool is_done = leaving == nullptr && has_its_role(*coming, members);
    swap.step = is_done ? SwapStep::done : SwapStep::swaps;
    if (leaving == nullptr) co_return swap;
    const coord::MembershipOrder order{OrderKind::replace, old.host.member, coming->address};
    const auto answer = co_await core.order(order);
    co_return report(answer, swap);
}

}  // namespace

const AdmittedHost* find_server(const std::vector<AdmittedHost>& all, const std::string& text) {
    const AdmittedHost* found = nullptr;
    for (const auto& one : all) {
        const auto& [node, role, member, addresses] = one.host;
        const bool is_it = fold_case(node) == fold_case(text) || id_in_core(member) == text ||
                           addresses.front() == text ||
                           net::format(net::HostPort{addresses.front(), peer_tls_port}) == text;
        if (is_it && role == HostRole::server &&
            (found == nullptr || one.until_ms > found->until_ms))
            found = &one;
    }
    return found;
}

coord::Task<std::vector<coord::Op>> delist_server(const AuthorityTree& tree, AdmittedHost server) {
    co_await tree.make_parent("replaced");
    const auto note = tree.path("replaced/" + server.key);
    std::vector<coord::Op> ops;
    const auto is_noted = co_await tree.client.exists(note);
    if (is_noted) ops.emplace_back(coord::RemoveOp{note});
    server.until_ms = tree.clock_ms();
    ops.emplace_back(create_for_servers(note, server.encode()));
    ops.emplace_back(coord::RemoveOp{tree.path(claim_of(server.host.node))});
    ops.emplace_back(coord::RemoveOp{tree.path("keys/" + server.key)});
    co_return ops;
}

coord::Task<void> clear_away_servers(const AuthorityTree& tree, const ServerOrders& core) {
    co_await delist_by_plans(tree, core);
    auto replaced = co_await tree.list("replaced");
    if (!replaced || replaced->empty()) co_return;
    const coord::MembershipOrder listing;
    const auto members = co_await core.order(listing);
    std::ranges::sort(*replaced, {}, &AdmittedHost::until_ms);
    auto left = replaced->size();
    for (const auto& former : *replaced) {
        co_await clear_away(tree, core, members, former);
        if (left-- > replaced_max)
            static_cast<void>(co_await tree.client.remove(tree.path("replaced/" + former.key)));
    }
}

coord::Task<ServerSwap> swap_server(const AuthorityTree& tree,
                                    const ServerOrders& core,
                                    std::string old,
                                    std::string successor) {
    const auto synced = co_await tree.client.sync(tree.root);
    const coord::MembershipOrder listing;
    const auto members = co_await core.order(listing);
    const auto all = co_await tree.list();
    const auto replaced = co_await tree.list("replaced");
    const bool has_leader = std::ranges::any_of(members.servers, &coord::ListedServer::leads);
    if (!synced || !all || !replaced || !has_leader)
        co_return ServerSwap{.refusal = no_answer, .waits = true};
    const auto* const listed = find_server(*all, old);
    const auto* const former = find_server(*replaced, old);
    const auto* const coming = find_server(*all, successor);
    // After a swap under one name, that name is the successor's.
    const auto* const member = listed != nullptr ? find_in_core(members, *listed) : nullptr;
    const bool is_swapped =
        listed == coming && former != nullptr && (member == nullptr || member->connected);
    const auto* const leaving = listed == nullptr || is_swapped ? former : listed;
    if (leaving == nullptr)
        co_return ServerSwap{"the cluster has no server " + old + ": 'roster servers' lists them",
                             true};
    if (leaving->key == key_of(tree.credentials.certificate))
        co_return ServerSwap{"this is " + old + " itself: run the command on another server"};
    if (leaving == listed && member == nullptr) {
        auto server = *leaving;
        server.is_retired = true;
        static_cast<void>(co_await delist_removed(tree, core, std::move(server)));
        co_return ServerSwap{.step = SwapStep::swaps, .member = leaving->host.member};
    }
    auto swap = co_await take_step(core, members, *leaving, coming);
    if (swap.step != SwapStep::done) co_return swap;
    // The old server's session may last for some more seconds.
    co_await clear_away(tree, core, members, *leaving);
    const auto holder = co_await tree.client.exists(tree.path(claim_of(leaving->host.node)));
    const auto record = co_await tree.client.exists(host_record_of(leaving->host.node));
    if (record && !holder) swap.step = SwapStep::swaps;
    co_return swap;
}

}  // namespace agent::authority
