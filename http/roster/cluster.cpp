#include "http/roster/cluster.hpp"

#include "agent/base/net/decimal.hpp"
#include "agent/base/net/duration.hpp"
#include "agent/cluster/authority/cluster_door.hpp"
#include "http/server/api.hpp"
#include "http/server/catalog_view.hpp"
#include "http/server/gate.hpp"
#include "http/server/json.hpp"

#include <boost/json.hpp>
#include <fmt/format.h>

#include <array>

namespace http {
namespace {

using agent::authority::ClusterAnswer;
using Work = std::function<coord::Task<ClusterAnswer>()>;

json::array encode_invitations(const std::vector<agent::authority::Invitation>& all) {
    json::array out;
    for (const auto& one : all)
        out.emplace_back(json::object{{"ID", one.id},
                                      {"Role", json::string(format(one.role))},
                                      {"Hosts", one.hosts},
                                      {"Used", one.used},
                                      {"UntilMs", one.until_ms},
                                      {"Disposable", one.is_disposable},
                                      {"By", text(one.by)}});
    return out;
}

constexpr const char* only_here = "Only processes on the agent's own host can do this";

bool is_from_here(const Request& request) {
    return request.principal && request.principal->caller.address.empty();
}

coord::Task<Response> carry_out(Api& api, const Request& request, Work work) {
    if (!is_from_here(request)) co_return plain(403, only_here);
    const auto answer = co_await api.agent.run<ClusterAnswer>(std::move(work), agent_patience);
    if (!answer) co_return refuse_late();
    if (!answer->refusal.empty()) co_return plain(answer->is_unknown ? 404 : 409, answer->refusal);
    json::object body{{"Restarts", answer->restarts}};
    if (!answer->token.empty()) body["Token"] = answer->token;
    if (!answer->invitations.empty()) body["Ended"] = encode_invitations(answer->invitations);
    if (!answer->advice.empty()) body["Advice"] = answer->advice;
    if (answer->distrusts_secret) body["SecretDistrusted"] = true;
    if (request.method == "GET") body = {{"Invitations", encode_invitations(answer->invitations)}};
    auto done = reply(request, body);
    if (answer->restarts) done.status = 202;
    co_return done;
}

}  // namespace

coord::Task<Response> get_cluster(ClusterApi& api, const Request& request) {
    // Joining a cluster restarts the agent: `roster join` sees by this when that is done.
    // Each agent has one http thread.
    thread_local const auto first_asked_ms = api.options.clock_ms ? api.options.clock_ms() : 0;
    const auto& door = api.parts;
    const auto state = door.state ? door.state() : agent::authority::ClusterState();
    std::optional<agent::authority::AuthorityChange> change;
    if (door.change && state.role == agent::authority::HostRole::server)
        change =
            co_await api.agent.run<agent::authority::AuthorityChange>(door.change, agent_patience);
    const auto core = api.options.coord_status ? api.options.coord_status() : CoordStatus();
    const bool is_ready = api.catalog.synced() && api.catalog.connected() &&
                          api.catalog.find_node(api.options.node) != nullptr;
    json::array servers;
    for (const auto& server : state.servers) servers.emplace_back(server);
    json::object body{{"Cluster", state.cluster},
                      {"Role", json::string(format(state.role))},
                      {"Address", state.address},
                      {"Servers", std::move(servers)},
                      {"Connected", core.known_leader},
                      {"Ready", is_ready},
                      {"Process", std::to_string(first_asked_ms)}};
    if (change && change->until_ms != 0) {
        json::array late;
        for (const auto& node : change->late) late.emplace_back(node);
        body["NewAuthority"] = {{"Late", std::move(late)}, {"UntilMs", change->until_ms}};
    }
    co_return reply(request, body);
}

coord::Task<Response> put_cluster_authority(ClusterApi& api, const Request& request) {
    const auto& door = api.parts;
    return carry_out(api, request, request.has("replace") ? door.replace : door.create);
}

coord::Task<Response> put_cluster_invite(ClusterApi& api, const Request& request) {
    agent::authority::InvitationTerms terms{.by = request.principal->describe() + " on " +
                                                  api.options.node};
    if (request.has("server")) terms.role = agent::authority::HostRole::server;
    terms.is_disposable = request.has("disposable");
    if (request.has("hosts"))
        terms.hosts = agent::net::parse_decimal(request.query("hosts")).value_or(0);
    if (request.has("for"))
        terms.lasts =
            agent::net::parse_duration(request.query("for")).value_or(std::chrono::milliseconds(0));
    if (auto fault = find_fault(terms); !fault.empty()) co_return plain(400, std::move(fault));
    Work work = [&door = api.parts, terms, address = std::string(request.query("address"))] {
        return door.invite(terms, address);
    };
    co_return co_await carry_out(api, request, std::move(work));
}

coord::Task<Response> get_cluster_invitations(ClusterApi& api, const Request& request) {
    request.is_noted = true;  // It changes nothing.
    return carry_out(api, request, api.parts.list_invitations);
}

coord::Task<Response> delete_cluster_invitation(ClusterApi& api, const Request& request) {
    Work work = [&door = api.parts, id = request.parameter] { return door.revoke_invitation(id); };
    return carry_out(api, request, std::move(work));
}

coord::Task<Response> put_cluster_join(ClusterApi& api, const Request& request) {
    Work work = [&door = api.parts, token = request.body, discard = request.has("discard")] {
        return door.join(token, discard);
    };
    return carry_out(api, request, std::move(work));
}

coord::Task<Response> delete_cluster_host(ClusterApi& api, const Request& request) {
    Work work = [&door = api.parts, node = request.parameter] { return door.revoke(node); };
    return carry_out(api, request, std::move(work));
}

coord::Task<Response> put_server_replacement(ClusterApi& api, const Request& request) {
    using agent::authority::ServerSwap;
    constexpr std::array steps{"awaits_server", "catches_up", "swaps", "done"};
    if (!is_from_here(request)) co_return plain(403, only_here);
    const std::string old(request.query("old"));
    const std::string successor(request.query("new"));
    if (old.empty() || successor.empty()) co_return plain(400, "Must specify ?old and ?new");
    request.is_noted = request.has("repeated");
    std::function<coord::Task<ServerSwap>()> work = [&door = api.parts, old, successor] {
        return door.replace_server(old, successor);
    };
    const auto swap = co_await api.agent.run(std::move(work), agent_patience);
    if (!swap) co_return refuse_late();
    if (swap->waits) co_return plain(503, swap->refusal);
    if (!swap->refusal.empty()) co_return plain(swap->is_unknown ? 404 : 409, swap->refusal);
    const json::object body{{"Step", steps.at(static_cast<std::size_t>(swap->step))},
                            {"RaftID", fmt::format("{:016x}", swap->member)}};
    co_return reply(request, body);
}

}  // namespace http
