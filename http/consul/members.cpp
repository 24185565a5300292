#include "http/consul/members.hpp"

#include "agent/base/host/network_id.hpp"
#include "agent/base/net/endpoint.hpp"
#include "agent/discovery/catalog/any_case.hpp"
#include "agent/discovery/verdict/explanation.hpp"
#include "agent/status/overview/host_keeper.hpp"
#include "agent/status/overview/picture.hpp"
#include "http/consul/deed.hpp"
#include "http/server/api.hpp"
#include "http/server/catalog_view.hpp"
#include "http/server/gate.hpp"
#include "http/server/json.hpp"
#include "http/server/learn.hpp"
#include "http/server/read.hpp"

#include <boost/json.hpp>

#include <algorithm>

namespace http {
namespace {

// The version of Consul whose API this agent serves. Clients choose by it which fields they read,
// and some refuse old versions: Nomad needs 1.8.
constexpr const char* consul_version = "1.21.4";

std::string revision_of(const std::string& version) { return "roster-" + version; }

// "roster-0.3.0+627740b". Consul has a commit here.
std::string revision_of(const ServerOptions& options) {
    return revision_of(options.version) + (options.commit.empty() ? "" : "+" + options.commit);
}

// Serf's numbers.
constexpr int status_alive = 1;
constexpr int status_left = 3;
constexpr int status_failed = 4;

json::string as_text(std::size_t number) { return json::string(std::to_string(number)); }
json::string as_text(bool value) { return value ? "true" : "false"; }

// A server of the core has the role "consul", and its port among its tags.
json::object encode_member(const agent::NodeRecord& node) {
    const auto server = agent::net::parse_host_port(node.raft_address);
    const auto port = server ? server->port : std::uint16_t{0};
    json::object tags{{"role", server ? "consul" : "node"},
                      {"dc", node.datacenter},
                      {"id", node.id},
                      {"segment", ""},  // Nomad needs it.
                      {"vsn", "2"},
                      {"vsn_min", "2"},
                      {"vsn_max", "3"},
                      {"raft_vsn", "3"},
                      {"build", std::string(consul_version) + ":" + revision_of(node.version)}};
    if (server) tags["port"] = as_text(std::size_t{port});
    json::value drain;
    if (node.drain)
        drain = {{"Reason", text(node.drain->reason)},
                 {"UntilMs", node.drain->until_ms},
                 {"Now", node.drain->now}};
    return {{"Name", node.name},
            {"Addr", node.address},
            {"Port", port},
            {"Tags", std::move(tags)},
            {"Status", status_alive},
            {"Version", node.version},
            {"Drain", std::move(drain)},
            {"ProtocolMin", 1},
            {"ProtocolMax", 5},
            {"ProtocolCur", 2},
            {"DelegateMin", 2},
            {"DelegateMax", 5},
            {"DelegateCur", 4}};
}

// What Consul's members lack: "here", "ill", "lost", "stopped" or "revoked"; why, and since when.
void add_state(json::object& member,
               std::string_view state,
               const std::string& why = {},
               std::int64_t since_ms = 0) {
    member["State"] = state;
    member["Why"] = text(why);
    member["SinceMs"] = since_ms;
}

// Returns the first problem that its agent reports; empty: none. A drain is shown instead.
std::string find_reported(const agent::NodeRecord& host, const Principal& who) {
    if (host.drain || host.problems.empty()) return {};
    constexpr auto service = agent::rights::Resource::service;
    const agent::overview::Reader reader{
        .sees_service = [&](std::string_view name) { return !who.is_hidden(service, name); },
        .sees_all_services = who.sees_all(service)};
    for (const auto& problem : filter_problems(host.problems, reader))
        if (problem.severity == agent::Severity::problem) return problem.text;
    return {};
}

json::object encode_present(const agent::catalog::NodeView& node, const Principal& who) {
    auto member = encode_member(node.record);
    const auto* check = agent::overview::find_worst(node.record.checks);
    if (check == nullptr)
        add_state(member, "here", find_reported(node.record, who));
    else
        add_state(member, "ill", agent::verdict::describe(*check), node.modified_ms);
    return member;
}

// The master's findings about a host; empty: none.
std::string find_cause(const agent::bulletins::IllBulletin& ill, const std::string& node) {
    for (const auto& finding : ill.findings)
        if (finding.service.empty() && finding.host == node) return finding.cause;
    return {};
}

json::object encode_absent(const Api& api, const agent::bulletins::AbsentHost& host) {
    using agent::bulletins::Absence;
    agent::NodeRecord record;
    record.name = host.node;
    record.address = host.address;
    record.version = host.version;
    record.datacenter = api.options.datacenter;
    auto member = encode_member(record);
    const bool is_on_purpose = host.why == Absence::stopped || host.why == Absence::revoked;
    member["Status"] = is_on_purpose ? status_left : status_failed;
    add_state(member,
              words(host.why).at(static_cast<std::size_t>(host.why)),
              find_cause(api.picture.bulletins().ill, host.node),
              host.since_ms);
    json::array services;
    for (const auto& service : host.services) services.emplace_back(text(service));
    member["Services"] = std::move(services);
    return member;
}

json::object encode_config(const ServerOptions& options, const CoordStatus& status) {
    return {{"Datacenter", options.datacenter},
            {"PrimaryDatacenter", options.datacenter},
            {"NodeName", options.node},
            {"NodeID", options.node_id},
            {"Revision", revision_of(options)},
            {"Server", status.is_server},
            {"SessionTTLMin", std::chrono::nanoseconds(agent::consul::session_ttl_min).count()},
            {"Version", consul_version},
            {"BuildDate", "1970-01-01T00:00:00Z"}};
}

// The fields that Consul's clients read. As in Consul, the port of a missing feature is -1.
json::object
encode_debug_config(const ServerOptions& options, const CoordStatus& status, bool has_tokens) {
    json::array dns;
    int dns_port = -1;
    for (const auto& where : options.dns_listen) {
        for (const auto* protocol : {"udp://", "tcp://"}) dns.emplace_back(protocol + where);
        const auto address = agent::net::parse_host_port(where);
        if (address && dns_port < 0) dns_port = address->port;
    }
    return {{"ACLsEnabled", has_tokens},
            {"AdvertiseAddrLAN", options.address},
            {"AdvertiseAddrWAN", options.address},
            {"BindAddr", options.address},
            {"BootstrapExpect", status.is_server ? status.peers.size() : 0},
            {"ConnectEnabled", false},
            {"DNSAddrs", std::move(dns)},
            {"DNSDomain", options.domain},
            {"DNSPort", dns_port},
            {"EnableDebug", false},
            {"GRPCPort", -1},
            {"GRPCTLSPort", -1},
            {"ServerMode", status.is_server},
            {"Version", consul_version}};
}

json::object encode_stats(const Api& api, const CoordStatus& status, bool has_tokens) {
    const auto& registrar = api.stores.registrar;
    json::object consul{{"server", as_text(status.is_server)},
                        {"acl", has_tokens ? "enabled" : "disabled"}};
    json::object stats{{"agent",
                        {{"checks", as_text(registrar.checks().size())},
                         {"network", agent::host::network_id()},
                         {"services", as_text(registrar.services().size())},
                         {"settled", as_text(registrar.settled())}}},
                       {"build",
                        {{"prerelease", ""},
                         {"revision", revision_of(api.options)},
                         {"version", consul_version}}}};
    if (status.is_server) {
        const auto applied = as_text(static_cast<std::size_t>(status.last_zxid));
        consul["leader"] = as_text(status.leads);
        consul["leader_addr"] = status.leader;
        consul["bootstrap"] = "false";
        consul["known_datacenters"] = "1";
        stats["raft"] = {{"state", status.leads ? "Leader" : "Follower"},
                         {"applied_index", applied},
                         {"commit_index", applied},
                         {"num_peers", as_text(std::max<std::size_t>(status.peers.size(), 1) - 1)}};
    } else {
        consul["known_servers"] = as_text(status.peers.size());
    }
    stats["consul"] = std::move(consul);
    return stats;
}

// Runs on the agent thread.
json::object encode_self(const Api& api, bool has_tokens) {
    const auto& options = api.options;
    const auto status = options.coord_status ? options.coord_status() : CoordStatus{};
    const auto& node = api.stores.registrar.node();
    json::object meta;
    for (const auto& [key, value] : node.meta) meta.emplace(key, value);
    return {{"Config", encode_config(options, status)},
            {"DebugConfig", encode_debug_config(options, status, has_tokens)},
            {"Coord", nullptr},
            {"Member", encode_member(node)},
            {"Stats", encode_stats(api, status, has_tokens)},
            {"Meta", std::move(meta)},
            {"xDS", json::object()}};
}

}  // namespace

coord::Task<Response> get_self(Api& api, const Request& request) {
    std::function<coord::Task<json::object>()> work =
        [&api, has_tokens = api.gate.has_tokens()]() -> coord::Task<json::object> {
        co_return encode_self(api, has_tokens);
    };
    const auto self = co_await api.agent.run<json::object>(std::move(work), agent_patience);
    co_return self ? reply(request, *self) : refuse_late();
}

coord::Task<Response> get_version(Api& api, const Request& request) {
    co_return reply(request,
                    json::object{{"SHA", revision_of(api.options)},
                                 {"HumanVersion", consul_version},
                                 {"FIPS", ""},
                                 {"Roster", api.options.version}});
}

// Consul's WAN pool has the servers of all datacenters, each with its datacenter's name.
coord::Task<Response> get_members(Api& api, const Request& request) {
    const bool wan = !request.query("wan").empty();
    json::array out;
    for (const auto& [name, node] : api.catalog.nodes()) {
        const auto& record = node->record;
        if (record.external || (wan && record.raft_id.empty())) continue;
        if (request.principal->is_hidden(agent::rights::Resource::node, name)) continue;
        auto member = encode_present(*node, *request.principal);
        if (wan) member["Name"] = name + "." + record.datacenter;
        out.emplace_back(std::move(member));
    }
    for (const auto& host : api.picture.bulletins().hosts.absent) {
        if (wan || api.catalog.find_node(host.node)) continue;
        if (request.principal->is_hidden(agent::rights::Resource::node, host.node)) continue;
        out.emplace_back(encode_absent(api, host));
    }
    auto response = reply(request, out);
    add_contact_headers(api, response);
    co_return response;
}

coord::Task<Response> put_force_leave(AdminApi& api, const Request& request) {
    using Forgotten = agent::overview::HostKeeper::Forgotten;
    auto node = request.parameter;
    const auto& absent = api.picture.bulletins().hosts.absent;
    const auto known = std::ranges::find_if(
        absent, [&](const auto& host) { return agent::catalog::is_same_name(host.node, node); });
    if (known != absent.end()) node = known->node;
    if (auto refusal = co_await learn(api, SubjectKind::node, node)) co_return std::move(*refusal);
    if (const auto here = api.catalog.find_node(node))
        co_return plain(409,
                        node + (here->record.external
                                    ? " has no agent: use 'roster deregister --node'"
                                    : " still has a session: it can be forgotten once its agent "
                                      "has stopped, or soon after it was revoked"));
    std::function<coord::Task<Forgotten>()> work = [&hosts = api.parts.hosts, node] {
        return hosts.forget(node);
    };
    const auto done = co_await api.agent.run<Forgotten>(std::move(work), agent_patience);
    if (!done) co_return refuse_late();
    switch (*done) {
        case Forgotten::done: break;
        case Forgotten::unknown: co_return plain(404, "no absent host \"" + node + "\"");
        case Forgotten::refused: co_return refuse_without_core(api);
        case Forgotten::failed: co_return plain(503, "the core did not accept this: try again");
    }
    co_await tell_journal(api, request);
    co_return plain(200, "");
}

}  // namespace http
