// Tested by: tests/system/site_status_test.py
#include "http/roster/sites.hpp"

#include "agent/base/net/decimal.hpp"
#include "agent/base/net/duration.hpp"
#include "agent/discovery/failover/exclusive.hpp"
#include "agent/discovery/failover/failover.hpp"
#include "agent/discovery/failover/harm.hpp"
#include "agent/discovery/failover/rule_faults.hpp"
#include "agent/discovery/failover/site_store.hpp"
#include "agent/discovery/following/server_requests.hpp"
#include "agent/discovery/registry/registrar.hpp"
#include "agent/discovery/verdict/selection.hpp"
#include "http/consul/deed.hpp"
#include "http/consul/lists.hpp"
#include "http/roster/drain.hpp"
#include "http/roster/to_server.hpp"
#include "http/server/api.hpp"
#include "http/server/catalog_view.hpp"
#include "http/server/cross_origin.hpp"
#include "http/server/gate.hpp"
#include "http/server/json.hpp"
#include "http/server/read.hpp"

#include <boost/json.hpp>
#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <utility>

namespace http {
namespace {

using agent::failover::find_failover;
using agent::sites::FailoverRule;
using agent::sites::Site;

constexpr std::size_t services_listed_max = 1000;  // in one response

const agent::sites::Sites& known_sites(const Api& api) {
    static const agent::sites::Sites none;
    return api.catalog.sites() == nullptr ? none : *api.catalog.sites();
}

bool hides_service(const Request& request, std::string_view service) {
    return request.principal->is_hidden(agent::rights::Resource::service, service);
}

json::array encode_site_names(const std::vector<std::string>& names) {
    json::array all;
    for (const auto& name : names) all.emplace_back(text(name));
    return all;
}

// ---- reading

struct SiteSize {
    std::size_t services = 0;
    std::size_t instances = 0;

    void add(const agent::catalog::Instances& of_service) {
        services += of_service.empty() ? 0U : 1U;
        instances += of_service.size();
    }
};

// By site; this one has the empty name.
std::map<std::string, SiteSize> measure_sites(const Api& api, const Request& request) {
    std::map<std::string, SiteSize> sizes;
    for (const auto& [name, service] : api.catalog.services())
        if (name != agent::servers_service && !hides_service(request, name))
            sizes[""].add(service.view->instances);
    const auto who = api.gate.with_sites(request.principal, api.catalog.sites());
    for (const auto& [name, view] : api.catalog.remote()) {
        for (const auto& part : view->abroad->parts)
            if (!who->in(part.site).is_hidden(agent::rights::Resource::service, name))
                sizes[part.site].add(part.instances);
    }
    return sizes;
}

json::object encode_site(const Principal& who, const Site& site, const SiteSize& size) {
    using agent::rights::Resource;
    const auto& record = site.record;
    json::value drain;
    if (site.drain)
        drain = json::object{{"Reason", text(site.drain->reason)},
                             {"By", text(site.drain->by)},
                             {"UntilMs", site.drain->until_ms}};
    const auto report = record.report.value_or(agent::sites::SiteReport());
    auto needs = report.needs;
    std::erase_if(needs, [&](const auto& name) { return who.is_hidden(Resource::service, name); });
    return {{"Name", text(site.name)},
            {"Datacenter", text(report.datacenter)},
            {"Exports", text(who.sees_all(Resource::service) ? record.exports : "")},
            {"Needs", encode_site_names(needs)},
            {"State", record.is_own ? "own" : format(record.state)},
            {"SinceMs", record.since_ms},
            {"Why", text(record.why)},
            {"RoundTripMs", record.round_trip_ms},
            {"Services", size.services},
            {"Instances", size.instances},
            {"Ports", words(record.ports).at(static_cast<std::size_t>(record.ports))},
            {"LeftOut", record.left_out},
            {"LeftOutWhy", text(who.sees_all(Resource::service) ? record.left_out_why : "")},
            {"Server", text(who.is_hidden(Resource::node, record.keeper) ? "" : record.keeper)},
            {"Drain", std::move(drain)},
            {"DrainsItself", record.is_draining},
            {"DrainsItselfUntilMs", record.draining_until_ms}};
}

json::object encode_rule(const Api& api, const FailoverRule& rule) {
    json::object out{
        {"Service", text(rule.service)}, {"Min", rule.min}, {"To", encode_site_names(rule.to)}};
    if (!rule.active) return out;
    const auto& active = *rule.active;
    const auto agreement = agent::failover::find_agreement(active, known_sites(api));
    out["To"] = encode_site_names({active.site});
    out["Exclusive"] = json::object{{"Site", text(active.site)},
                                    {"ChosenMs", active.at_ms},
                                    {"ChosenIn", text(active.made_in)},
                                    {"PauseMs", active.pause_ms},
                                    {"Differed", text(active.differed)},
                                    {"Unreached", encode_site_names(agreement.unreached)},
                                    {"Waiting", encode_site_names(agreement.waiting)},
                                    {"WithoutRule", encode_site_names(agreement.without_rule)}};
    return out;
}

// Adds "Elsewhere" and "LeftOut".
void add_elsewhere(const Api& api, const Request& request, json::object& to) {
    json::array all;
    std::size_t count = 0;
    std::string_view last;  // The spellings of a name are adjacent.
    for (const auto& [name, view] : api.catalog.remote()) {
        if (agent::catalog::is_same_name(name, std::exchange(last, name)) || !view->abroad->rule)
            continue;
        const auto failover = find_failover(api.catalog.find_whole(name).get());
        if (!failover || hides_service(request, name) || count++ >= services_listed_max) continue;
        const auto cause = words(failover->cause).at(static_cast<std::size_t>(failover->cause));
        all.emplace_back(json::object{{"Service", text(name)},
                                      {"Sites", encode_site_names(failover->sites)},
                                      {"AlsoHere", failover->is_home_in},
                                      {"Cause", cause},
                                      {"Why", explain(*failover)}});
    }
    const auto more = count - all.size();
    to["Elsewhere"] = std::move(all);
    to["LeftOut"] = more;
}

// ---- writing

Response refuse_site_write(const coord::Error& error) {
    if (error == coord::Errc::no_auth)
        return plain(403, "Only a server of the core may write this: run it on one");
    if (error == coord::Errc::no_node) return plain(404, "The site has just been removed");
    return plain(503, ApiError::no_leader, error.message());
}

// Returns `done` once this agent's catalog has the change.
coord::Task<Response> read_back(SiteApi& api, Response done) {
    if (done.status != 200) co_return done;
    std::function<coord::Task<bool>()> read = [&api] { return api.parts.sites.catch_up(); };
    const auto is_read = co_await api.agent.run<bool>(std::move(read), agent_patience);
    if (is_read.value_or(false)) co_return done;
    co_return plain(503, "The change is written, but this agent has not read it yet");
}

coord::Task<Response> pass_site_change(SiteApi& api, const Request& request) {
    auto response = co_await pass_to_server(api, request);
    co_return co_await read_back(api, std::move(response));
}

coord::Task<PreparedNote> prepare_site_note(Api& api, const Request& request) {
    request.is_noted = true;
    PreparedNote note{&api.stores.notes, name_deed(request)};
    note.deed.by = co_await find_author(api, request);
    co_return note;
}

// The datacenter is another name of a site.
std::string name_site(const Api& api, std::string_view given) {
    const auto* const own = known_sites(api).own();
    const bool is_own =
        own != nullptr && agent::catalog::is_same_name(given, api.options.datacenter);
    const auto* const site = is_own ? own : known_sites(api).find_named(given);
    return site != nullptr ? site->name : agent::fold_case(given);
}

// ---- rules

// By service; nothing: remove its rule.
using RuleChange = std::vector<std::pair<std::string, std::optional<FailoverRule>>>;

std::vector<std::string> named_services(const Request& request) {
    std::vector<std::string> services;
    for (const auto& [key, value] : request.target.query)
        if (key == "service") services.push_back(agent::fold_case(value));
    return services;
}

bool has_rule(const Api& api, const std::string& service) {
    return std::ranges::count(known_sites(api).rules, service, &FailoverRule::service) > 0;
}

std::variant<FailoverRule, Response> parse_rule(const Api& api, const Request& request) {
    const auto min = request.has("min") ? agent::net::parse_decimal(request.query("min")) : 1;
    if (!min || *min == 0 || !std::in_range<std::uint16_t>(*min))
        return plain(400, "Invalid min: use a number from 1 to 65535");
    FailoverRule rule{.min = static_cast<std::uint16_t>(*min)};
    const auto list = request.query("to");
    for (std::size_t at = 0; request.has("to") && at <= list.size();) {
        if (rule.to.size() > agent::sites::sites_max)
            return plain(400, "Too many sites in the parameter \"to\"");
        const auto end = std::min(list.find(',', at), list.size());
        rule.to.push_back(name_site(api, list.substr(at, end - at)));
        at = end + 1;
    }
    const auto order = agent::failover::check_order(rule.to, known_sites(api));
    if (order.failed()) return plain(400, order.why());
    return rule;
}

// Whether a site that the rule allows has such a service.
bool is_offered(const Api& api, const std::string& pattern, const FailoverRule& rule) {
    const auto is_allowed = [&](const auto& part) { return rule.allows(part.site); };
    return std::ranges::any_of(api.catalog.remote(), [&](const auto& one) {
        return agent::catalog::covers(pattern, one.first) &&
               std::ranges::any_of(one.second->abroad->parts, is_allowed);
    });
}

// On the agent thread.
coord::Task<Response> write_rules(SiteApi& api, RuleChange change, PreparedNote note) {
    auto& deed = note.deed;
    deed.kind = agent::journal::Subject::service;
    for (const auto& [service, rule] : change) {
        deed.service = service;
        deed.what = rule ? "failover rule set" : "failover rule removed";
        if (rule)
            deed.why = fmt::format(
                "min {}{}{}", rule->min, rule->to.empty() ? "" : ", to ", fmt::join(rule->to, ","));
        if (rule && rule->active)
            deed.why = "exclusive: " + agent::failover::describe(*rule->active);
        const auto error = co_await api.parts.sites.set_rule(service, rule, note.make());
        if (!error) continue;
        auto refusal = refuse_site_write(error);
        if (service != change.front().first)
            refusal.body += ". The rules before \"" + service + "\" were changed";
        co_return refusal;
    }
    co_return Response();
}

coord::Task<Response> change_rules(SiteApi& api, const Request& request, RuleChange change) {
    const auto note = co_await prepare_site_note(api, request);
    std::function<coord::Task<Response>()> write = [&api, change, note] {
        return write_rules(api, change, note);
    };
    auto response = co_await on_agent(api, std::move(write));
    co_return co_await read_back(api, std::move(response));
}

// Until the DNS answers of all sites have expired, if those have the TTL of this one.
std::uint32_t find_pause_ms(const Api& api, const std::string& service) {
    using agent::catalog::ServiceView;
    std::chrono::milliseconds ttl = api.options.longest_ttl(ServiceView{service, {}, {}});
    if (const auto whole = api.catalog.find_whole(service))
        for (const auto& offered :
             agent::verdict::find_offered(*whole, {agent::catalog::Scope::all}))
            ttl = std::max<std::chrono::milliseconds>(
                ttl, api.options.longest_ttl(ServiceView{service, {}, *offered.instances}));
    return static_cast<std::uint32_t>((ttl + agent::registry::agents_follow_within).count());
}

std::string find_harm(const Api& api, const agent::sites::ActiveSite& active) {
    auto harm = agent::failover::find_harm_of_choice(
        active, api.catalog.find_whole(active.service).get(), known_sites(api));
    for (const auto& [name, node] : api.catalog.nodes())
        if (agent::failover::ignores_exclusive_rules(node->record))
            return harm + (harm.empty() ? "" : "; ") + "the host " + name + " " +
                   agent::failover::is_too_old;
    return harm;
}

std::variant<RuleChange, Response> plan_exclusive(const Api& api,
                                                  const Request& request,
                                                  const std::vector<std::string>& services,
                                                  const FailoverRule& asked) {
    const auto& known = known_sites(api);
    if (known.own() == nullptr) return plain(409, "No other site is linked: see 'roster sites'");
    if (const auto checked = agent::failover::check_exclusive(services, asked, known);
        checked.failed())
        return plain(400, checked.why());
    RuleChange change;
    for (const auto& service : services) {
        const auto active =
            agent::failover::complete_choice({.service = service,
                                              .site = asked.to.front(),
                                              .at_ms = api.options.clock_ms(),
                                              .made_in = known.own()->name,
                                              .pause_ms = find_pause_ms(api, service),
                                              .is_forced = request.has("force")},
                                             known);
        const auto harm = find_harm(api, active);
        if (!harm.empty() && !active.is_forced) return plain(412, harm);
        change.emplace_back(service, agent::failover::make_rule(active, known.own()->name));
    }
    return change;
}

std::variant<RuleChange, Response>
plan_rules(const Api& api, const Request& request, const std::vector<std::string>& services) {
    auto parsed = parse_rule(api, request);
    if (auto* refusal = std::get_if<Response>(&parsed)) return std::move(*refusal);
    auto& rule = std::get<FailoverRule>(parsed);
    auto count = known_sites(api).rules.size();
    for (const auto& service : services) count += has_rule(api, service) ? 0U : 1U;
    if (count > std::max(agent::sites::rules_max, known_sites(api).rules.size()))
        return plain(429,
                     fmt::format("A site can have at most {} rules: use a pattern such as 'api-*'",
                                 agent::sites::rules_max));
    if (request.has("exclusive")) return plan_exclusive(api, request, services, rule);
    RuleChange change;
    for (const auto& service : services) {
        if (const auto* const before = known_sites(api).rule_of(service);
            before != nullptr && before->active)
            return plain(
                409,
                "\"" + service +
                    "\" has an exclusive rule: add --exclusive to move it, or --unset it first");
        rule.service = service;
        change.emplace_back(service, rule);
    }
    return change;
}

// ---- drains

// Says which clients would have no answers; empty if there are none.
std::string find_drain_harm(const Api& api, const Request& request, const Site& site) {
    const auto sees = [&](const std::string& name) { return !hides_service(request, name); };
    if (site.record.is_own) return agent::failover::find_harm_of_own_drain(known_sites(api), sees);
    std::vector<std::string> services;
    for (const auto& [name, view] : api.catalog.remote())
        if (agent::failover::depends_on(api.catalog.find_whole(name).get(), site.name))
            services.push_back(name);
    if (services.empty() || site.record.is_draining) return {};
    return agent::failover::describe_needs("this site", site.name, std::move(services), sees);
}

std::variant<Site, Response> find_drained_site(const Api& api, const Request& request) {
    const auto& known = known_sites(api);
    const bool is_named = request.has("site");
    const auto* const site =
        is_named ? known.find(name_site(api, request.query("site"))) : known.own();
    if (site != nullptr) return *site;
    if (!is_named) return plain(409, "No other site is linked: see 'roster sites'");
    return plain(404, "Unknown site \"" + shown(request.query("site")) + "\": see 'roster sites'");
}

coord::Task<Response> change_site_drain(SiteApi& api,
                                        const Request& request,
                                        std::string site,
                                        std::optional<agent::TimedDrain> drain) {
    auto note = co_await prepare_site_note(api, request);
    note.deed.key = site;
    note.deed.what = drain ? "site drained" : "site undrained";
    note.deed.why = request.query("reason");
    if (drain) drain->by = note.deed.by;
    std::function<coord::Task<Response>()> write =
        [&api, site, drain, note]() -> coord::Task<Response> {
        const auto error = co_await api.parts.sites.set_drain(site, drain, note.make());
        co_return error ? refuse_site_write(error) : Response();
    };
    auto response = co_await on_agent(api, std::move(write));
    co_return co_await read_back(api, std::move(response));
}

// Returns why the clients of the service cannot move away from the drained site; empty if they can.
std::string_view
why_unmoved(const Api& api, const agent::catalog::ServiceView& whole, const Site& drained) {
    const auto failover = find_failover(&whole);
    if (failover && failover->cause != agent::failover::Cause::dead) return "";
    const bool has_its_rule = known_sites(api).rule_of(whole.name) != nullptr;
    if (drained.record.is_own)
        return has_its_rule ? "no healthy instance elsewhere" : "no failover rule";
    const bool is_needed = has_its_rule && agent::failover::count_healthy(whole, 1) == 0;
    return is_needed ? "no healthy instance elsewhere" : "";
}

// Adds "Unmoved", "LeftOut" and "TtlMs".
void add_drained_services(const Api& api,
                          const Request& request,
                          const Site& site,
                          json::object& to) {
    json::array unmoved;
    std::size_t count = 0;
    std::chrono::milliseconds ttl{0};
    const auto add = [&](const agent::catalog::ServiceView& whole) {
        ttl = std::max<std::chrono::milliseconds>(ttl, api.options.longest_ttl(whole));
        const auto why = why_unmoved(api, whole, site);
        if (!why.empty() && !hides_service(request, whole.name) && count++ < services_listed_max)
            unmoved.emplace_back(json::object{{"Service", text(whole.name)}, {"Why", why}});
    };
    for (const auto& [name, service] : api.catalog.services())
        if (site.record.is_own && name != agent::servers_service &&
            !service.view->instances.empty())
            add(*api.catalog.find_whole(name));
    for (const auto& [name, view] : api.catalog.remote())
        if (view->abroad->find(site.name) != nullptr) add(*api.catalog.find_whole(name));
    const auto more = count - unmoved.size();
    to["Unmoved"] = std::move(unmoved);
    to["LeftOut"] = more;
    to["TtlMs"] = (ttl + agent::registry::agents_follow_within).count();
}

}  // namespace

coord::Task<Response> get_sites(Api& api, const Request& request) {
    if (!api.catalog.synced())
        co_return plain(503, ApiError::no_leader, "this agent has not read the catalog yet");
    auto sizes = measure_sites(api, request);
    json::array all;
    for (const auto& site : known_sites(api).all)
        all.emplace_back(
            encode_site(*request.principal, site, sizes[site.record.is_own ? "" : site.name]));
    json::array rules;
    for (const auto& rule : known_sites(api).rules)
        if (!hides_service(request, rule.service)) rules.emplace_back(encode_rule(api, rule));
    json::object out{{"Sites", std::move(all)}, {"Rules", std::move(rules)}};
    add_elsewhere(api, request, out);
    out["Complete"] = api.catalog.directory() == nullptr;
    auto response = reply(request, out);
    add_contact_headers(api, response);
    co_return response;
}

coord::Task<Response> get_failover(Api& api, const Request& request) {
    if (!api.catalog.synced())
        co_return plain(503, ApiError::no_leader, "this agent has not read the catalog yet");
    const auto* const own = known_sites(api).own();
    const auto here = own == nullptr ? api.options.datacenter : own->name;
    json::array all;
    const auto who = api.gate.with_sites(request.principal, api.catalog.sites());
    if (const auto whole = api.catalog.find_whole(request.parameter)) {
        for (const auto& choice : select(*whole, api.options.dns_question)) {
            const auto& instance = *choice.instance;
            const auto& there = choice.site == nullptr ? *who : who->in(choice.site->site);
            if (there.is_hidden(whole->name, instance.record.node())) continue;
            auto entry = encode_explained(encode_service_entry(instance), choice);
            if (choice.rule == agent::verdict::Rule::chosen && choice.site != nullptr &&
                choice.site->standing.is_dead)
                entry["Selection"].as_object()["Why"] =
                    "last known state: its site is lost or unreachable, but no other site is left";
            entry["Site"] = text(choice.site == nullptr ? here : choice.site->site);
            all.emplace_back(std::move(entry));
        }
    }
    auto response = reply(request, all);
    add_contact_headers(api, response);
    co_return response;
}

coord::Task<Response> put_failover(SiteApi& api, const Request& request) {
    if (api.stores.server_requests.is_member()) co_return co_await pass_site_change(api, request);
    const auto services = named_services(request);
    if (const auto named = agent::failover::check_services(services); named.failed())
        co_return plain(400, named.why());
    for (const auto& service : services)
        if (service.find(',') != std::string::npos && !api.catalog.find_whole(service))
            co_return plain(
                400, "\"" + service + "\" is not a service: separate several names with spaces");
    auto planned = plan_rules(api, request, services);
    if (auto* refusal = std::get_if<Response>(&planned)) co_return std::move(*refusal);
    const auto& change = std::get<RuleChange>(planned);
    auto response = co_await change_rules(api, request, change);
    if (response.status != 200) co_return response;
    json::array all;
    for (const auto& [service, set] : change) {
        const auto rule = set.value_or(FailoverRule());
        auto one = encode_rule(api, rule);
        one["Offered"] = is_offered(api, service, rule);
        if (rule.active) one["Warning"] = text(find_harm(api, *rule.active));
        all.emplace_back(std::move(one));
    }
    co_return reply(request, all);
}

coord::Task<Response> delete_failover(SiteApi& api, const Request& request) {
    if (api.stores.server_requests.is_member()) co_return co_await pass_site_change(api, request);
    const auto services = named_services(request);
    if (const auto named = agent::failover::check_services(services); named.failed())
        co_return plain(400, named.why());
    RuleChange change;
    for (const auto& service : services) {
        change.emplace_back(service, std::nullopt);
        if (has_rule(api, service)) continue;
        const auto* const other = known_sites(api).rule_of(service);
        co_return plain(404,
                        "\"" + service + "\" has no rule of its own" +
                            (other == nullptr ? "" : ", only \"" + other->service + "\""));
    }
    co_return co_await change_rules(api, request, change);
}

coord::Task<Response> put_site_drain(SiteApi& api, const Request& request) {
    if (api.stores.server_requests.is_member()) co_return co_await pass_site_change(api, request);
    auto found = find_drained_site(api, request);
    if (auto* refusal = std::get_if<Response>(&found)) co_return std::move(*refusal);
    if (!agent::failover::has_other_sites(api.catalog.sites()))
        co_return plain(409, "No other site is linked: see 'roster sites'");
    auto drain = parse_drain(api, request);
    if (auto* refusal = std::get_if<Response>(&drain)) co_return std::move(*refusal);
    const auto& site = std::get<Site>(found);
    const auto harm = find_drain_harm(api, request, site);
    if (!harm.empty() && !site.drain && request.has("if_safe")) co_return plain(412, harm);
    auto response =
        co_await change_site_drain(api, request, site.name, std::get<agent::TimedDrain>(drain));
    if (response.status != 200) co_return response;
    json::object out{
        {"Site", text(site.name)}, {"AskSites", site.record.is_own}, {"Warning", text(harm)}};
    add_drained_services(api, request, site, out);
    if (request.has("until")) out["NowMs"] = api.options.clock_ms();
    co_return reply(request, out);
}

coord::Task<Response> delete_site_drain(SiteApi& api, const Request& request) {
    if (api.stores.server_requests.is_member()) co_return co_await pass_site_change(api, request);
    auto found = find_drained_site(api, request);
    if (auto* refusal = std::get_if<Response>(&found)) co_return std::move(*refusal);
    const auto& site = std::get<Site>(found);
    auto response = co_await change_site_drain(api, request, site.name, std::nullopt);
    if (response.status != 200) co_return response;
    const json::object out{{"Site", text(site.name)},
                           {"WasDrained", site.drain.has_value()},
                           {"DrainsItself", site.record.is_draining}};
    co_return reply(request, out);
}

coord::Task<Response> put_site_confirmation(SiteApi& api, const Request& request) {
    using agent::failover::confirmation_wait_max;
    using Confirmed = coord::Result<agent::failover::Confirmation>;
    if (api.stores.server_requests.is_member()) co_return co_await pass_to_server(api, request);
    auto patience = confirmation_wait_max;
    if (request.has("within")) {
        const auto within = agent::net::parse_duration(request.query("within"));
        if (!within) co_return plain(400, "Invalid value for within: use a duration such as 2s");
        patience = std::min(patience, *within);
    }
    std::function<coord::Task<Confirmed>()> ask = [&api, patience] {
        return api.parts.sites.confirm(patience);
    };
    const auto answer = co_await api.agent.run<Confirmed>(std::move(ask), agent_patience);
    if (!answer) co_return refuse_late();
    if (!*answer) co_return refuse_site_write(answer->error());
    const auto& [confirmed, waiting, silent] = **answer;
    const json::object out{{"Confirmed", encode_site_names(confirmed)},
                           {"Waiting", encode_site_names(waiting)},
                           {"Silent", encode_site_names(silent)}};
    co_return reply(request, out);
}

}  // namespace http
