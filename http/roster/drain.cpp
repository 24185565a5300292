#include "http/roster/drain.hpp"

#include "agent/base/model/service.hpp"
#include "agent/base/net/moment.hpp"
#include "agent/base/net/short_duration.hpp"
#include "agent/base/net/within.hpp"
#include "agent/discovery/connections/hook_report.hpp"
#include "agent/discovery/failover/site_store.hpp"
#include "agent/discovery/gate/gate.hpp"
#include "agent/discovery/sinks/desired_set.hpp"
#include "agent/discovery/sinks/sink_reports.hpp"
#include "agent/discovery/verdict/selection.hpp"
#include "agent/status/overview/picture.hpp"
#include "coord/base/encoding.hpp"
#include "http/consul/agent_writes.hpp"
#include "http/roster/drain_clients.hpp"
#include "http/roster/hosts.hpp"
#include "http/roster/sinks.hpp"
#include "http/server/api.hpp"
#include "http/server/catalog_view.hpp"
#include "http/server/gate.hpp"
#include "http/server/json.hpp"
#include "http/server/learn.hpp"

#include <boost/json.hpp>

#include <algorithm>
#include <set>

namespace http {
namespace {

using agent::registry::DrainTarget;

// A drain that goes on in any case waits this long for the gate's warning.
constexpr std::chrono::seconds drain_warning_patience{1};
constexpr std::chrono::seconds drain_permit_lasts{10};

bool is_of(const agent::catalog::InstanceView& instance, const DrainTarget& target) {
    return (target.node.empty() || instance.record.node() == target.node) &&
           (target.service_id.empty() || instance.record.id() == target.service_id);
}

std::vector<agent::catalog::InstanceView> instances_of_target(const Api& api,
                                                              const DrainTarget& target) {
    std::vector<agent::catalog::InstanceView> all;
    for (const auto& [name, service] : api.catalog.services()) {
        for (const auto& instance : service.view->instances)
            if (is_of(instance, target)) all.push_back(instance);
    }
    return all;
}

std::set<std::string> hosts_of(const Api& api, const DrainTarget& target) {
    std::set<std::string> hosts;
    for (const auto& instance : instances_of_target(api, target))
        hosts.emplace(instance.record.node());
    return hosts;
}

Response refuse_several(const std::string& id, const std::set<std::string>& hosts) {
    return plain(400,
                 "Service ID \"" + id + "\" is on several hosts, choose one: " +
                     name_some_hosts({hosts.begin(), hosts.end()}));
}

DrainTarget named_target(const Api& api, const Request& request) {
    const auto node = request.query("node");
    if (node == "_agent") return {api.options.node, request.parameter};
    const auto known = api.catalog.find_node(node);
    return {known ? known->record.name : std::string(node), request.parameter};
}

// The default host is this one if it has the service, or else the only one that has it.
std::variant<DrainTarget, Response> find_target(const Api& api, const Request& request) {
    auto target = named_target(api, request);
    const auto& here = api.options.node;
    const auto& id = target.service_id;
    if (target.node.empty() && id.empty()) return plain(400, "Missing service ID or node");
    if (target.node == here) return target;  // The registrar knows its services.
    const auto hosts = hosts_of(api, target);
    if (target.node.empty()) {
        const bool is_here = hosts.empty() || hosts.contains(here);
        if (!is_here && hosts.size() > 1) return refuse_several(id, hosts);
        target.node = is_here ? here : *hosts.begin();
        if (is_here) return target;
    }
    const auto node = api.catalog.find_node(target.node);
    const bool has_agent = node && !node->record.external;
    if (!has_agent && hosts.empty())
        return plain(404, "No agent runs on host \"" + target.node + "\", and it has no services");
    if (!id.empty() && hosts.empty())
        return plain(404, "Host \"" + target.node + "\" has no service ID \"" + id + "\"");
    return target;
}

// A unit that is stopped for a deployment has only its drain. Other hosts may have the same id.
coord::Task<bool> is_known_here(Api& api, std::string id) {
    std::function<coord::Task<bool>()> work = [&registrar = api.stores.registrar,
                                               id]() -> coord::Task<bool> {
        co_return registrar.services().contains(id) || registrar.drained().services.contains(id);
    };
    const auto is_here = co_await api.agent.run<bool>(std::move(work), agent_patience);
    co_return is_here.value_or(false);
}

// Finds a service of this host without searching the whole catalog.
coord::Task<std::variant<DrainTarget, Response>> search_target(Api& api, const Request& request) {
    const auto& id = request.parameter;
    if (request.has("node") && request.query("node").empty())
        co_return plain(400, "Missing value for node");
    if (id.empty() || !request.query("node").empty()) {
        const auto node = named_target(api, request).node;
        if (node != api.options.node) {
            if (auto refusal = co_await learn(api, SubjectKind::host, node))
                co_return std::move(*refusal);
        }
        co_return find_target(api, request);
    }
    const bool is_here = co_await is_known_here(api, id);
    if (is_here) co_return DrainTarget{api.options.node, id};
    if (auto refusal = co_await learn(api, SubjectKind::instance, id))
        co_return std::move(*refusal);
    co_return find_target(api, request);
}

bool is_out(const Api& api, const DrainTarget& target) {
    return std::ranges::any_of(instances_of_target(api, target),
                               [](const auto& instance) { return instance.is_drained(); });
}

// Agents of the first release cannot be drained from other hosts. `out`: true for a drain.
std::optional<Response> refuse_first_release(const Api& api, const DrainTarget& target, bool out) {
    const auto node = api.catalog.find_node(target.node);
    if (!node || node->record.follows_drains || is_out(api, target) == out) return std::nullopt;
    const auto& id = target.service_id;
    const auto of = id.empty() ? "" : "/service";
    const auto which = id.empty() ? "" : "/" + coord::percent_encode(id);
    return plain(
        409,
        "The agent on host \"" + target.node +
            "\" is from an earlier release, which other hosts cannot drain: upgrade it, or "
            "run there: curl -X PUT 'http://127.0.0.1:8500/v1/agent" +
            of + "/maintenance" + which + "?enable=" + (out ? "true" : "false") + "'");
}

// The drains of a host with an agent apply only to what that agent has registered. Otherwise, its
// users could drain an external instance by taking its id. This host's registrar refuses by itself.
std::optional<Response> refuse_external(const Api& api, const DrainTarget& target) {
    if (target.service_id.empty() || target.node == api.options.node) return std::nullopt;
    const auto node = api.catalog.find_node(target.node);
    if (!node || node->record.external) return std::nullopt;
    for (const auto& instance : instances_of_target(api, target))
        if (!instance.record.external()) return std::nullopt;
    return plain(409,
                 "The agent on host \"" + target.node + "\" has not registered \"" +
                     target.service_id +
                     "\", so it cannot drain it: drain the whole host, or deregister the instance");
}

json::object encode(const DrainTarget& target) {
    return {{"Node", text(target.node)}, {"ServiceID", text(target.service_id)}};
}

// A drain at the gate. It needs a permit only until the catalog shows it: from then on, others see
// an instance that does not serve.
struct GatedDrain {
    DrainTarget target;
    agent::TimedDrain drain;
    agent::gate::Request request;
    agent::gate::Verdict verdict = {};
};

// Drains of several hosts may be ordered here at once, so the holder names its host.
std::string drain_holder(const DrainTarget& target) {
    const auto& id = target.service_id;
    return "drain of " + (id.empty() ? target.node : agent::instance_name(id, target.node));
}

// An instance of this host is added on the agent thread, without a search of the catalog.
agent::gate::Request
describe_drain(const Api& api, const Request& request, const DrainTarget& target) {
    const bool is_host = target.service_id.empty();
    agent::gate::Permit permit{.holder = drain_holder(target),
                               .work = agent::gate::Work::drain,
                               .by = request.principal->describe(),
                               .why = std::string(request.query("reason")),
                               .is_whole_host = is_host,
                               .drained_host = target.node};
    if (!is_host && target.node != api.options.node) {
        for (const auto& [name, service] : api.catalog.services())
            for (const auto& instance : service.view->instances)
                if (is_of(instance, target))
                    permit.instances.push_back({service.view->name, target.service_id});
    }
    return {.permit = std::move(permit),
            .lasts = drain_permit_lasts,
            .is_forced = !request.has("if_safe")};
}

// The gate judges only the services that this agent follows.
coord::Task<void> follow_services_of(Api& api, const DrainTarget& target) {
    if (api.stores.following == nullptr) co_return;
    std::set<std::string> names;
    for (const auto& [name, service] : api.catalog.services())
        for (const auto& instance : service.view->instances)
            if (is_of(instance, target)) names.insert(service.view->name);
    for (const auto& name : names) {
        const auto refusal = co_await learn(api, SubjectKind::service, name, Keep::followed);
        if (refusal) co_return;
    }
}

// On the agent thread.
coord::Task<agent::registry::Verdict> drain_at_gate(Api& api, std::shared_ptr<GatedDrain> gated) {
    const auto& stores = api.stores;
    auto& permit = gated->request.permit;
    const bool is_here = gated->target.node == api.options.node;
    const auto& services = stores.registrar.services();
    if (const auto own = services.find(gated->target.service_id); is_here && own != services.end())
        permit.instances = {{own->second.definition.name, own->first}};
    if (permit.is_whole_host || !permit.instances.empty()) {
        const auto patience =
            gated->request.is_forced ? drain_warning_patience : drain_permit_lasts;
        auto taken = stores.gate.take(gated->request);
        auto verdict = co_await agent::net::within(stores.io, patience, "gate", std::move(taken));
        // Without an answer, the write for another host says what is wrong with the core.
        if (verdict && verdict->answer != agent::gate::Answer::unknown)
            gated->verdict = std::move(*verdict);
        else if (is_here && !gated->request.is_forced)
            gated->verdict = {agent::gate::Answer::unknown,
                              "the core does not answer, so this may be the last serving instance"};
    }
    if (!gated->verdict.may_go())
        co_return agent::registry::Rejection{agent::registry::Rejection::Kind::invalid,
                                             gated->verdict.why};
    auto refused = co_await stores.registrar.drain(gated->target, gated->drain);
    // Another host's agent has yet to publish the drain.
    if (is_here || refused)
        stores.gate.release(permit.holder);
    else
        stores.gate.release_when_out(permit.holder);
    co_return refused;
}

// The sources that may still send new clients to the target.
struct Waits {
    json::array reasons;                 // in words
    std::chrono::milliseconds cached{};  // how long DNS caches may do so
    // The longest; set once the drain is published.
    std::optional<std::chrono::milliseconds> ttl = {};
    bool is_unpublished = false;  // by the agent of its host
};

// On the agent thread. Whether the target is on this host, and still gets clients by the core's data.
// While the core refuses writes, HTTP's catalog cannot tell: it has this host's own corrections.
bool has_unwritten_drain(const Stores& stores, const DrainTarget& target) {
    if (target.node != stores.registrar.node().name || stores.registrar.settled()) return false;
    for (const auto& [id, own] : stores.registrar.services()) {
        if (!target.service_id.empty() && id != target.service_id) continue;
        const auto service = stores.catalog.find_service(own.definition.name);
        if (!service) continue;
        for (const auto& listed : service->instances.with_id(target.node, id))
            if (listed.may_get_clients()) return true;
    }
    return false;
}

Waits find_waits(const Api& api, const DrainTarget& target, bool is_unwritten) {
    if (!api.catalog.connected())
        return {json::array{"other hosts, because this agent has no connection to the core"}, {}};
    const auto now = agent::steady_now();
    bool is_answered = is_unwritten;
    std::chrono::milliseconds cached{0};
    std::chrono::milliseconds longest{0};
    for (const auto& [name, service] : api.catalog.services()) {
        std::optional<std::chrono::milliseconds> ttl;
        for (const auto& instance : service.view->instances) {
            if (!is_of(instance, target)) continue;
            is_answered = is_answered || instance.may_get_clients();
            if (!ttl) ttl = api.options.longest_ttl(*service.view);
            longest = std::max(longest, *ttl);
            cached = std::max(cached,
                              *ttl + agent::registry::agents_follow_within -
                                  agent::age_at(instance.changed_at, now));
        }
    }
    if (is_answered)
        return {json::array{"the agent of host \"" + target.node + "\""}, {}, {}, true};
    if (cached.count() <= 0) return {{}, {}, longest};
    const auto left = std::chrono::ceil<std::chrono::seconds>(cached);
    return {json::array{"DNS caches, for " + agent::net::short_duration(left)}, cached, longest};
}

// If a stopping unit's program has ended, or its clients have nowhere else to go, waiting would only
// delay its restart.
bool waits_for_sinks(const Api& api, const agent::catalog::InstanceView& instance) {
    if (instance.is_drained()) return true;
    if (!agent::sinks::awaits_release(instance) || std::ranges::any_of(instance.record.checks(),
                                                                       agent::is_of_closed_port,
                                                                       &agent::Check::definition))
        return false;
    const auto service = api.catalog.find_whole(instance.record.service());
    const auto is_answered = [](const auto& other) {
        return is_in(agent::verdict::judge(other, {})) && !other.is_silent();
    };
    return service && (service->abroad || std::ranges::any_of(service->instances, is_answered));
}

// The sinks, on any host, that have not released the target yet, in words.
coord::Task<agent::sinks::Holders> find_holding_sinks(SinkApi& api, const DrainTarget& target) {
    agent::sinks::DrainedInstances drained;
    for (const auto& [name, service] : api.catalog.services()) {
        for (const auto& instance : service.view->instances) {
            const auto& record = instance.record;
            if (is_of(instance, target) && waits_for_sinks(api, instance))
                drained.emplace(name, agent::instance_name(record.id(), record.node()));
        }
    }
    if (drained.empty()) co_return agent::sinks::Holders();
    const auto reports = co_await read_sink_reports(api);
    if (reports) co_return find_holders(*reports, drained);
    agent::sinks::Holders unknown{.has_balancer = true};
    unknown.awaited.emplace_back("unknown sinks: the coordination core did not list them");
    co_return unknown;
}

}  // namespace

json::array find_stale_hooks(const Api& api, const Principal& who) {
    constexpr std::size_t named_max = 100;
    std::set<std::string> hosts;
    for (const auto& [name, node] : api.catalog.nodes())
        for (const auto& problem : node->record.problems)
            if (problem.name == agent::connections::hook_fails) hosts.insert(node->record.name);
    const auto& bulletins = api.picture.bulletins();
    std::set<std::string_view> down;  // Nothing shows that of a host without a service.
    for (const auto& finding : bulletins.ill.findings)
        if (finding.kind == agent::bulletins::FindingKind::host_unreachable &&
            finding.ended_ms == 0)
            down.insert(finding.host);
    for (const auto& absent : bulletins.hosts.absent) {
        const bool is_lost = absent.why == agent::bulletins::Absence::lost;
        if (absent.has_hook && (absent.stays_up || (is_lost && !down.contains(absent.node))))
            hosts.insert(absent.node);
    }
    json::array named;
    for (const auto& host : hosts)
        if (named.size() < named_max && !who.is_hidden(agent::rights::Resource::node, host))
            named.emplace_back(text(host));
    return named;
}

std::variant<agent::TimedDrain, Response> parse_drain(const Api& api, const Request& request) {
    agent::TimedDrain drain;
    drain.reason = request.query("reason");
    drain.by = request.principal->describe();
    if (drain.reason.size() > agent::registry::reason_bytes_max)
        return plain(400,
                     "The reason exceeds " + std::to_string(agent::registry::reason_bytes_max) +
                         " bytes");
    if (request.has("until")) {
        const auto now_ms = api.options.clock_ms();
        const auto until_ms = agent::net::parse_query_moment(
            request.query("until"), now_ms, agent::net::Tense::future);
        if (!until_ms || *until_ms <= now_ms ||
            *until_ms - now_ms > agent::net::duration_max.count())
            return plain(400,
                         "Invalid value for until: it must be a duration such as 2h, or a time "
                         "within the next ten years");
        drain.until_ms = *until_ms;
        drain.deadline.lasts_ms = *until_ms - now_ms;
    }
    drain.now = request.has("now");
    return drain;
}

coord::Task<Response> get_drain(SinkApi& api, const Request& request) {
    if (auto refusal = refuse_hosts(api, request)) co_return std::move(*refusal);
    auto found = co_await search_target(api, request);
    const auto* refusal = std::get_if<Response>(&found);
    // `roster drain` of every release asks only about a target that it has found before. If that has
    // ended meanwhile, it gets no new clients.
    const bool may_have_ended = request.find_header("User-Agent") == "roster";
    if (refusal != nullptr && (refusal->status != 404 || !may_have_ended)) co_return *refusal;
    const auto target =
        refusal == nullptr ? std::get<DrainTarget>(found) : named_target(api, request);
    if (!may_have_ended && !target.service_id.empty() && hosts_of(api, target).empty()) {
        const bool is_here = co_await is_known_here(api, target.service_id);
        if (!is_here) co_return plain(404, "Unknown service ID \"" + target.service_id + "\"");
    }
    auto out = encode(target);
    if (request.has("connections")) {
        auto instances = instances_of_target(api, target);
        auto open = co_await find_drain_clients(api, target.node, std::move(instances));
        if (!open.empty()) out["Connections"] = std::move(open);
    }
    std::function<coord::Task<bool>()> work = [&stores = api.stores,
                                               target]() -> coord::Task<bool> {
        co_return has_unwritten_drain(stores, target);
    };
    const auto is_unwritten = co_await api.agent.run<bool>(std::move(work), agent_patience);
    auto waits = find_waits(api, target, is_unwritten.value_or(true));
    if (waits.reasons.empty())
        add_holders(co_await find_holding_sinks(api, target), out);
    else
        out["Waits"] = std::move(waits.reasons);
    if (waits.is_unpublished) out["Unpublished"] = true;
    if (!api.catalog.connected()) out["CoreAway"] = true;
    if (auto stale = find_stale_hooks(api, *request.principal); !stale.empty())
        out["StaleHosts"] = std::move(stale);
    out["CachedMs"] = waits.cached.count();
    if (waits.ttl && agent::failover::has_other_sites(api.catalog.sites())) {
        out["AskSites"] = true;
        out["TtlMs"] = (*waits.ttl + agent::registry::agents_follow_within).count();
    }
    co_return reply(request, out);
}

coord::Task<Response> put_drain(Api& api, const Request& request) {
    auto target = co_await search_target(api, request);
    if (auto* refusal = std::get_if<Response>(&target)) co_return std::move(*refusal);
    auto drain = parse_drain(api, request);
    if (auto* refusal = std::get_if<Response>(&drain)) co_return std::move(*refusal);
    if (auto refusal = refuse_first_release(api, std::get<DrainTarget>(target), true))
        co_return std::move(*refusal);
    const auto& found = std::get<DrainTarget>(target);
    if (auto refusal = refuse_external(api, found)) co_return std::move(*refusal);
    if (request.has("if_safe")) co_await follow_services_of(api, found);
    const auto gated = std::make_shared<GatedDrain>(
        GatedDrain{found, std::get<agent::TimedDrain>(drain), describe_drain(api, request, found)});
    Write write = [&api, gated] { return drain_at_gate(api, gated); };
    write = if_permitted(api, request, found, std::move(write));
    auto out = encode(found);
    if (request.has("until")) out["NowMs"] = api.options.clock_ms();  // Client clocks may be wrong.
    auto done = reply(request, out);
    auto response = co_await carry_out(api, std::move(write), std::move(done));
    if (response.status >= 500) co_return response;  // The agent thread may still be at work.
    const auto& verdict = gated->verdict;
    if (!verdict.may_go()) co_return plain(412, verdict.why);
    if (response.status != 200 || verdict.why.empty()) co_return response;
    out["Warning"] = text(verdict.why);
    co_return reply(request, out);
}

coord::Task<Response> delete_drain(Api& api, const Request& request) {
    auto found = co_await search_target(api, request);
    auto target = named_target(api, request);
    std::string unknown;  // the error text; a drain may outlive its agent
    if (const auto* refusal = std::get_if<Response>(&found)) {
        if (refusal->status != 404) co_return *refusal;
        unknown = refusal->body;
        target.must_be_drained = true;
    } else {
        target = std::get<DrainTarget>(found);
        if (auto denial = refuse_first_release(api, target, false)) co_return std::move(*denial);
    }
    Write write = [&registrar = api.stores.registrar,
                   &gate = api.stores.gate,
                   target,
                   unknown]() -> coord::Task<agent::registry::Verdict> {
        if (!unknown.empty() && !registrar.has_drains(target.node))
            co_return agent::registry::Rejection{agent::registry::Rejection::Kind::not_found,
                                                 unknown};
        gate.release(drain_holder(target));  // The catalog may never show the drain.
        co_return co_await registrar.drain(target, std::nullopt);
    };
    write = if_permitted(api, request, target, std::move(write));
    auto out = encode(target);
    const auto node = api.catalog.find_node(target.node);
    out["HostDrained"] = !target.service_id.empty() && node && node->record.drain;
    co_return co_await carry_out(api, std::move(write), reply(request, out));
}

}  // namespace http
