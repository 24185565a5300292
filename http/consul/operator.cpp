#include "http/consul/operator.hpp"

#include "agent/discovery/catalog/any_case.hpp"
#include "agent/status/overview/core_state.hpp"
#include "agent/status/overview/majority.hpp"
#include "agent/status/overview/picture.hpp"
#include "http/consul/deed.hpp"
#include "http/server/api.hpp"
#include "http/server/catalog_view.hpp"
#include "http/server/json.hpp"
#include "http/server/not_offered.hpp"
#include "http/server/read.hpp"

#include <boost/asio/steady_timer.hpp>
#include <boost/asio/this_coro.hpp>
#include <boost/json.hpp>
#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <charconv>
#include <chrono>
#include <optional>

namespace http {
namespace {

using agent::catalog::is_same_name;
using Kind = coord::MembershipOrder::Kind;

constexpr std::array<int, 5> statuses{200, 400, 404, 409, 503};  // by verdict
constexpr std::array<std::string_view, 4> role_names{"stand-by", "voter", "spare", "waiting"};

std::string id_of(std::uint64_t member) { return fmt::format("{:016x}", member); }

std::optional<std::uint64_t> parse_id(std::string_view text) {
    std::uint64_t id = 0;
    const auto* const end = text.data() + text.size();
    const auto [stop, error] = std::from_chars(text.data(), end, id, 16);
    if (error != std::errc{} || stop != end || id == 0) return {};
    return id;
}

// The node whose agent runs this server; null while it is not in the catalog.
const agent::NodeRecord* node_of(const CatalogView& catalog, const std::string& raft_id) {
    for (const auto& [name, node] : catalog.nodes()) {
        if (node->record.raft_id == raft_id) return &node->record;
    }
    return nullptr;
}

// Finds a server by its node's ID or name, or by the ID that the log has for it. Returns 0 if
// unknown.
std::uint64_t find_member(const CatalogView& catalog, std::string_view id) {
    for (const auto& [name, node] : catalog.nodes()) {
        const auto& record = node->record;
        if (!record.raft_id.empty() && (record.id == id || name == id))
            return parse_id(record.raft_id).value_or(0);
    }
    for (const auto& [server, name] : catalog.server_nodes())
        if (name == id) return parse_id(server).value_or(0);
    // Last, because two servers of an earlier release may differ only in case.
    for (const auto& [server, name] : catalog.server_nodes())
        if (is_same_name(name, id)) return parse_id(server).value_or(0);
    return parse_id(id).value_or(0);
}

json::object encode_server(const CatalogView& catalog, const coord::ListedServer& server) {
    const auto raft_id = id_of(server.member);
    const auto* node = node_of(catalog, raft_id);
    const auto lost = catalog.server_nodes().find(raft_id);
    json::object object{
        {"ID", node != nullptr && !node->id.empty() ? node->id : raft_id},
        {"Node",
         node != nullptr                        ? node->name
         : lost != catalog.server_nodes().end() ? lost->second
                                                : "(unknown)"},
        {"RaftID", raft_id},
        {"Address", server.address},
        {"Leader", server.leads},
        {"ProtocolVersion", "3"},
        {"Voter", server.role == coord::ListedServer::Role::voter},
        {"Role", json::string(role_names.at(static_cast<std::size_t>(server.role)))},
        {"Connected", server.connected}};
    if (server.is_full) object["DiskFull"] = true;
    if (server.behind) object["Behind"] = *server.behind;
    if (server.agents) object["Agents"] = *server.agents;
    return object;
}

json::object encode_upgrade(const CatalogView& catalog, const coord::PendingUpgrade& upgrade) {
    json::array waits_for;
    for (const auto member : upgrade.waits_for) {
        const auto raft_id = id_of(member);
        const auto* node = node_of(catalog, raft_id);
        waits_for.emplace_back(node != nullptr ? node->name : raft_id);
    }
    return {{"SecondsLeft", upgrade.left.count()}, {"WaitsFor", std::move(waits_for)}};
}

// Only the master finds a server that stores nothing and does not say so, because that takes time.
std::vector<agent::bulletins::CoreServer> judge_servers(const Api& api,
                                                        const coord::MembershipAnswer& answer) {
    const agent::overview::ServerNodes nodes(api.catalog.server_nodes().begin(),
                                             api.catalog.server_nodes().end());
    auto core = agent::overview::describe_core(answer, nodes, {}, 0).servers;
    for (const auto& told : api.picture.bulletins().core.servers)
        for (auto& server : core)
            if (told.is_stuck && told.address == server.address)
                server.is_stuck = server.is_late = true;
    for (auto& server : core)
        if (const auto host = api.catalog.find_node(server.node))
            agent::overview::note_stuck_disk(host->record, server);
    return core;
}

// Servers that wait to be added have their own list: Consul's clients treat all of `Servers` as
// members.
json::object encode_configuration(const Api& api, const coord::MembershipAnswer& answer) {
    const auto& catalog = api.catalog;
    const auto core = judge_servers(api, answer);
    json::array servers;
    json::array waiting;
    for (const auto& server : answer.servers) {
        auto one = encode_server(catalog, server);
        const bool waits = server.role == coord::ListedServer::Role::waiting;
        const auto warning =
            waits ? "" : agent::overview::warn_of_removal(core, core.at(servers.size()));
        if (!warning.empty()) one["IfRemoved"] = warning;
        (waits ? waiting : servers).push_back(std::move(one));
    }
    json::object object{{"Servers", std::move(servers)},
                        {"Index", answer.index},
                        {"Cluster", id_of(answer.cluster)},
                        {"Waiting", std::move(waiting)}};
    // A removed server has no leader, but that says nothing about the cluster.
    auto advice = answer.why.empty() ? agent::overview::advise(core) : std::string();
    if (answer.voters_wanted > 0 && !advice.empty() &&
        !std::ranges::all_of(core, &agent::bulletins::CoreServer::is_connected))
        advice += "With a leader, a dead server is replaced after cluster.replace_after. A voter "
                  "needs a stand-by for that.\n";
    object["Advice"] = advice;
    if (!answer.why.empty()) object["State"] = answer.why;
    if (answer.upgrade) object["Upgrade"] = encode_upgrade(catalog, *answer.upgrade);
    return object;
}

// Only the leader's list says how far the others are, so any other list is not healthy.
json::object encode_health(const Api& api, const coord::MembershipAnswer& answer) {
    const auto core = judge_servers(api, answer);
    const auto majority = agent::overview::count_majority(core);
    bool is_healthy = majority.working == majority.voters &&
                      majority.voters >= answer.voters_wanted &&
                      std::ranges::any_of(answer.servers, &coord::ListedServer::leads);
    json::array servers;
    for (const auto& server : answer.servers) {
        if (server.role == coord::ListedServer::Role::waiting) continue;
        const auto& judged = core.at(servers.size());
        const bool works =
            judged.is_connected && !judged.is_late && !judged.is_full && server.behind;
        const auto listed = encode_server(api.catalog, server);
        is_healthy = is_healthy && (works || !listed.at("Voter").as_bool());
        servers.emplace_back(
            json::object{{"ID", listed.at("ID")},
                         {"Name", listed.at("Node")},
                         {"Address", server.address},
                         {"SerfStatus", judged.is_connected ? "alive" : "failed"},
                         {"Leader", server.leads},
                         {"LastIndex", server.behind ? answer.index - *server.behind : 0},
                         {"Healthy", works},
                         {"Voter", listed.at("Voter")}});
    }
    return {{"Healthy", is_healthy},
            {"FailureTolerance", majority.may_fail},
            {"Servers", std::move(servers)}};
}

// A link to a dead host counts as connected for some seconds. So a voter must store a new entry.
// For those that do not within a second, `behind` is unknown.
coord::Task<coord::MembershipAnswer> list_living(AdminApi& api) {
    const coord::MembershipOrder listing;
    auto answer = co_await api.parts.core.order(listing);
    const auto is_old = [&answer, before = answer.index](const coord::ListedServer& server) {
        return server.role == coord::ListedServer::Role::voter && server.connected &&
               answer.index - server.behind.value_or(answer.index) <= before;
    };
    if (std::ranges::none_of(answer.servers, &coord::ListedServer::leads)) co_return answer;
    static_cast<void>(co_await api.stores.kv.sync());
    boost::asio::steady_timer pause(co_await boost::asio::this_coro::executor);
    for (int tries = 0; tries < 20 && std::ranges::any_of(answer.servers, is_old); ++tries) {
        pause.expires_after(std::chrono::milliseconds(tries == 0 ? 0 : 50));
        co_await pause.async_wait(coord::use_tuple);
        answer = co_await api.parts.core.order(listing);
    }
    for (auto& server : answer.servers)
        if (is_old(server)) server.behind.reset();
    co_return answer;
}

coord::Task<Response>
carry_out(AdminApi& api, const Request& request, coord::MembershipOrder order) {
    if (!api.parts.core.order) co_return refuse_without_core(api);
    std::function<coord::Task<coord::MembershipAnswer>()> work =
        [&core = api.parts.core, order = std::move(order)] { return core.order(order); };
    auto answer = co_await api.agent.run(std::move(work), agent_patience);
    if (!answer) {
        co_return plain(
            503,
            "the core did not answer in time: check with 'roster servers' if the change was made");
    }
    const auto status = statuses.at(static_cast<std::size_t>(answer->verdict));
    if (status != 200) co_return plain(status, std::move(answer->why));
    auto servers = encode_configuration(api, *answer);
    // A change needs a majority, so a missing leader has just removed or demoted itself.
    if (request.method != "GET" &&
        std::ranges::none_of(answer->servers, &coord::ListedServer::leads))
        servers["Advice"] = "It was the leader, so the other voters elect a new one now.\n";
    co_return reply(request, servers);
}

// Returns the host of the order's server; if that is unknown, its address or ID.
std::string name_server(const Api& api, const coord::MembershipOrder& order) {
    if (order.member != 0) {
        const auto& nodes = api.catalog.server_nodes();
        const auto found = nodes.find(id_of(order.member));
        return found == nodes.end() ? id_of(order.member) : found->second;
    }
    for (const auto& [name, node] : api.catalog.nodes())
        if (node->record.raft_address == order.address) return name;
    for (const auto& server : api.picture.bulletins().core.servers)
        if (server.address == order.address && !server.node.empty()) return server.node;
    return order.address;
}

coord::Task<Response> carry_out_of(AdminApi& api, const Request& request, Kind kind) {
    const auto address = request.query("address");
    const bool has_port = address.find(':') != std::string_view::npos;
    auto id = request.query("id");
    if (id.empty() && !has_port && kind != Kind::add)
        id = address;  // Older clients send the ID here.
    coord::MembershipOrder order{kind, 0, std::string(address)};
    if (!id.empty()) {
        order.member = find_member(api.catalog, id);
        if (order.member == 0) {
            co_return plain(404,
                            "no server \"" + std::string(id) + "\": 'roster servers' lists them");
        }
    }
    if (order.member == 0 && order.address.empty()) {
        co_return plain(400,
                        "Must specify either ?id with the server's ID or ?address with its "
                        "IP:port");
    }
    auto deed = name_deed(request);
    deed.host = name_server(api, order);  // A removed server is soon forgotten.
    auto response = co_await carry_out(api, request, std::move(order));
    if (response.status == 200) co_await tell_deed(api, request, std::move(deed));
    co_return response;
}

// Includes everything committed before the request, unless `stale` is enough.
coord::Task<coord::Result<coord::SavedSnapshot>> save(AdminApi& api, bool stale) {
    if (!stale) {
        const auto synced = co_await api.stores.kv.sync();
        if (!synced) co_return synced.error();
    }
    co_return co_await api.parts.core.save_snapshot();
}

}  // namespace

namespace {

CoordStatus status_of_core(const Api& api) {
    return api.options.coord_status ? api.options.coord_status() : CoordStatus();
}

// This server's data and its list of servers are old, though the core works.
Response refuse_cut_off(const std::string& stand_in) {
    return plain(
        503,
        "this host's server has lost the leader or cannot write to its disk, but the core works: "
        "run this on " +
            stand_in);
}

}  // namespace

coord::Task<Response> get_raft_configuration(AdminApi& api, const Request& request) {
    if (const auto core = status_of_core(api); !core.stand_in.empty() && !core.serves)
        co_return refuse_cut_off(core.stand_in);
    coord::MembershipOrder order;
    co_return co_await carry_out(api, request, std::move(order));
}

coord::Task<Response> get_autopilot_health(AdminApi& api, const Request& request) {
    if (!api.parts.core.order) co_return refuse_without_core(api);
    std::function<coord::Task<coord::MembershipAnswer>()> work = [&api] {
        return list_living(api);
    };
    const auto answer = co_await api.agent.run(std::move(work), agent_patience);
    const auto health = encode_health(api, answer.value_or(coord::MembershipAnswer()));
    auto response = reply(request, health);
    if (!health.at("Healthy").as_bool()) response.status = 429;  // as Consul does
    co_return response;
}

coord::Task<Response> put_raft_peer(AdminApi& api, const Request& request) {
    if (request.query("address").empty()) {
        co_return plain(400, "Must specify ?address with the new server's IP:port");
    }
    co_return co_await carry_out_of(api, request, Kind::add);
}

coord::Task<Response> delete_raft_peer(AdminApi& api, const Request& request) {
    co_return co_await carry_out_of(api, request, Kind::remove);
}

coord::Task<Response> put_raft_promote(AdminApi& api, const Request& request) {
    co_return co_await carry_out_of(api, request, Kind::promote);
}

coord::Task<Response> put_raft_demote(AdminApi& api, const Request& request) {
    co_return co_await carry_out_of(api, request, Kind::demote);
}

coord::Task<Response> put_finish_upgrade(AdminApi& api, const Request& request) {
    coord::MembershipOrder order;
    order.kind = Kind::finish_upgrade;
    co_return co_await carry_out(api, request, std::move(order));
}

coord::Task<Response> get_snapshot(AdminApi& api, const Request& request) {
    if (!api.parts.core.save_snapshot) co_return refuse_without_core(api);
    if (const auto core = status_of_core(api); !core.stand_in.empty() && !request.has("stale"))
        co_return refuse_cut_off(core.stand_in);
    std::function<coord::Task<coord::Result<coord::SavedSnapshot>>()> work =
        [&api, stale = request.has("stale")] { return save(api, stale); };
    auto saved = co_await api.agent.run(std::move(work), snapshot_patience);
    if (!saved) co_return plain(503, "the snapshot took too long: try again");
    if (!*saved && saved->error() == boost::system::errc::io_error)
        co_return plain(503, "this server cannot write a snapshot: is its disk full?");
    if (!*saved) {
        co_return plain(503,
                        "cannot save a snapshot: " + saved->error().message() +
                            " (without a leader, use ?stale to save this server's data)");
    }
    Response response;
    response.content_type = "application/octet-stream";
    response.header = {{"X-Roster-Index", std::to_string(saved->value().index)}};
    add_read_headers(api, request.has("stale") ? "stale" : "leader", api.catalog.index(), response);
    response.stream = Stream{saved->value().bytes, saved->value().read};
    // `consul snapshot save` cannot be told from a Go program that only stores the bytes.
    if (request.find_header("User-Agent").starts_with("Go-http-client"))
        add_warning(response, no_consul_save);
    co_return response;
}

coord::Task<Response> refuse_restore(Api& /*api*/, const Request& /*request*/) {
    co_return plain(501, no_consul_restore);
}

}  // namespace http
