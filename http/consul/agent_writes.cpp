#include "http/consul/agent_writes.hpp"

#include "agent/base/model/tag_check.hpp"
#include "agent/discovery/catalog/meta_settings.hpp"
#include "agent/discovery/checks/check_state.hpp"
#include "agent/discovery/checks/sandboxed_script.hpp"
#include "agent/discovery/expectations/expectation_store.hpp"
#include "agent/discovery/following/following.hpp"
#include "coord/base/log.hpp"
#include "http/consul/bodies.hpp"
#include "http/consul/deed.hpp"
#include "http/consul/selection.hpp"
#include "http/server/api.hpp"
#include "http/server/cross_origin.hpp"
#include "http/server/json.hpp"

namespace http {
namespace {

// Returns why this agent would not run the check; empty if it would.
std::string find_script_fault(const Api& api, const agent::CheckDefinition& check) {
    if (!agent::runs_command(check.kind)) return {};
    if (!api.options.script_checks_over_http) {
        return "Scripts are disabled on this agent; to enable, configure "
               "'enable_script_checks' to true";
    }
    if (check.kind == agent::CheckKind::docker && !api.options.follows_containers)
        return "Invalid check: a command in a container needs containers.socket in roster.toml";
    return agent::checks::find_sandbox_fault(check, api.options.sandbox);
}

void warn_of_name(const Api& api, const std::string& service, Response& response) {
    if (service.empty() || agent::is_dns_label(service)) return;
    const auto name = shown(service);
    coord::logger("http.agent").warn("service name is not a valid host name name={}", name);
    response.header.emplace_back(
        "X-Roster-Warning",
        "service name \"" + name +
            (api.options.has_dns_name(service)
                 ? "\" is not a valid host name: DNS answers for it, but some programs cannot "
                   "look it up"
                 : "\" does not fit in DNS, so DNS cannot answer for it"));
}

// Returns the response to a registration that succeeds, with its warnings.
Response warn_of_service(const Api& api, const agent::ServiceDefinition& service) {
    Response done;
    warn_of_name(api, service.name, done);
    join_warning(done, agent::catalog::warn_of_service_meta(service.meta));
    for (const auto& check : service.checks)
        join_warning(done, agent::checks::describe_raised_times(check));
    return done;
}

// The master decides later, so this tells what it will do. On the agent thread.
coord::Task<std::string> warn_of_count(Api& api, Who who, agent::ServiceDefinition service) {
    if (api.stores.expectations == nullptr) co_return std::string();
    const auto record = co_await api.stores.expectations->read(service.name);
    const auto id = service.id.empty() ? service.name : service.id;
    std::uint16_t of_others = 0;
    for (const auto& view : api.stores.catalog.find_spellings(service.name)) {
        for (const auto& instance : view->instances) {
            const auto& other = instance.record;
            if (other.registered_by() == service.registered_by) continue;
            if (other.node() == api.options.node && other.id() == id) continue;
            of_others = std::max(of_others, other.expect().value_or(0));
        }
    }
    const auto right = who->token.empty()
                           ? "the right 'register " + shown(service.name) + "'"
                           : "the permission 'service:write' on " + shown(service.name);
    co_return agent::expectations::explain_kept_number(
        record, *service.expect, of_others, service.registered_by, right);
}

// Parses ?enable and ?reason for the two maintenance endpoints. Returns a Response if it refuses.
std::variant<std::optional<agent::Drain>, Response> parse_maintenance(const Request& request) {
    if (request.query("enable").empty()) return plain(400, "Missing value for enable");
    const auto enable = parse_flag(request.query("enable"));
    if (!enable) {
        return plain(400,
                     "Invalid value for enable: \"" + std::string(request.query("enable")) + "\"");
    }
    if (!*enable) return std::optional<agent::Drain>();
    return std::optional(agent::Drain{.reason = std::string(request.query("reason")),
                                      .now = true,
                                      .by = request.principal->describe()});
}

// ---- access checks; on the agent thread

agent::registry::Verdict refuse_service(Api& api, const Principal& who, const std::string& id) {
    const auto& services = api.stores.registrar.services();
    const auto service = services.find(id);
    if (service == services.end()) return {};
    const auto& local = service->second;
    const auto access =
        local.belongs_to(who.owner()) ? agent::rights::Access::own : agent::rights::Access::write;
    return api.gate.refuse(who, agent::rights::Resource::service, local.definition.name, access);
}

agent::registry::Verdict refuse_name(Api& api, const Principal& who, const std::string& service) {
    if (agent::fold_case(service) == agent::servers_service)
        return api.gate.refuse(
            who, agent::rights::Resource::operations, "", agent::rights::Access::write);
    return api.gate.refuse(
        who, agent::rights::Resource::service, service, agent::rights::Access::own);
}

agent::registry::Verdict refuse_host(Api& api, const Principal& who, const std::string& node) {
    return api.gate.refuse(who, agent::rights::Resource::node, node, agent::rights::Access::write);
}

// Scripts run as the agent's user, who has all rights.
agent::registry::Verdict
refuse_script(Api& api, const Principal& who, const agent::CheckDefinition& check) {
    if (!agent::runs_command(check.kind)) return {};
    return api.gate.refuse(
        who, agent::rights::Resource::operations, "", agent::rights::Access::write);
}

// A host check affects all services of the host.
agent::registry::Verdict
refuse_check_of(Api& api, const Principal& who, const std::string& service_id) {
    if (service_id.empty()) return refuse_host(api, who, api.options.node);
    return refuse_service(api, who, service_id);
}

agent::registry::Verdict refuse_check(Api& api, const Principal& who, const std::string& id) {
    const auto& checks = api.stores.registrar.checks();
    const auto check = checks.find(id);
    if (check == checks.end()) return {};
    return refuse_check_of(api, who, check->second.definition.service_id);
}

agent::registry::Verdict
refuse_definition(Api& api, const Principal& who, const agent::ServiceDefinition& service) {
    if (auto refused = refuse_name(api, who, service.name)) return refused;
    // Check ids are unique on the host: a known check moves to this service.
    for (const auto& check : service.checks) {
        if (auto refused = refuse_script(api, who, check)) return refused;
        if (auto refused = refuse_check(api, who, check.id)) return refused;
    }
    return {};
}

struct Deed {
    Who who;
    agent::journal::Entry entry;
};

// Carries out the write, and records it in the journal if it is a drain, or changes someone
// else's service. An empty id means shared state.
coord::Task<agent::registry::Verdict>
carry_out_openly(Api& api, const Deed& deed, const std::string& service_id, const Write& write) {
    const auto& services = api.stores.registrar.services();
    const auto service = services.find(service_id);
    const bool is_known = service != services.end();
    const bool is_own =
        is_known ? service->second.belongs_to(deed.who->owner()) : !service_id.empty();
    const auto name = is_known ? service->second.definition.name : std::string();
    auto verdict = co_await write();
    const bool is_drain = deed.entry.what.ends_with("drained");
    const bool is_done = !verdict || verdict->kind == agent::registry::Rejection::Kind::unpublished;
    if (!is_done || (is_own && !is_drain)) co_return verdict;
    auto entry = deed.entry;
    if (!name.empty()) entry.service = name;
    if (entry.host.empty()) entry.host = api.options.node;
    record(api.stores, std::move(entry), *deed.who);
    co_return verdict;
}

std::string service_of_check(const Api& api, const std::string& id) {
    const auto& checks = api.stores.registrar.checks();
    const auto check = checks.find(id);
    return check == checks.end() ? std::string() : check->second.definition.service_id;
}

Write if_check_permitted(Api& api, const Request& request, Write write) {
    return [&api,
            deed = Deed{request.principal, name_deed(request)},
            id = request.parameter,
            write = std::move(write)]() -> coord::Task<agent::registry::Verdict> {
        if (auto refused = refuse_check(api, *deed.who, id)) co_return refused;
        const auto service = service_of_check(api, id);
        co_return co_await carry_out_openly(api, deed, service, write);
    };
}

coord::Task<Response> report_ttl(Api& api, const Request& request, agent::CheckStatus status) {
    if (request.parameter.empty()) co_return plain(400, "Missing check ID");
    Write write = [&api,
                   deed = Deed{request.principal, name_deed(request)},
                   id = request.parameter,
                   status]() -> coord::Task<agent::registry::Verdict> {
        if (auto refused = refuse_check(api, *deed.who, id)) co_return refused;
        auto& registrar = api.stores.registrar;
        const auto check = registrar.checks().find(id);
        const bool is_news =
            check != registrar.checks().end() && agent::would_flip(check->second, status.health);
        Write report = [&registrar, id, status] { return registrar.report_ttl(id, status); };
        if (!is_news) co_return co_await report();
        const auto service = service_of_check(api, id);
        co_return co_await carry_out_openly(api, deed, service, report);
    };
    Response done;
    co_return co_await carry_out(api, std::move(write), std::move(done));
}

coord::Task<Response> report_note(Api& api, const Request& request, agent::Health health) {
    return report_ttl(api, request, {health, std::string(request.query("note"))});
}

}  // namespace

// Clients read only the first header of a name.
void join_warning(Response& response, const std::string& text) {
    if (text.empty()) return;
    for (auto& [name, said] : response.header) {
        if (name != "X-Roster-Warning") continue;
        if (said.find(text) == std::string::npos) said += "; " + text;
        return;
    }
    response.header.emplace_back("X-Roster-Warning", text);
}

Write if_permitted(Api& api,
                   const Request& request,
                   agent::registry::DrainTarget target,
                   Write write) {
    return [&api,
            deed = Deed{request.principal, name_deed(request)},
            target = std::move(target),
            write = std::move(write)]() -> coord::Task<agent::registry::Verdict> {
        const auto& here = api.options.node;
        const bool is_service =
            !target.service_id.empty() && (target.node.empty() || target.node == here);
        auto refused = is_service
                           ? refuse_service(api, *deed.who, target.service_id)
                           : refuse_host(api, *deed.who, target.node.empty() ? here : target.node);
        if (refused) co_return refused;
        const auto service = is_service ? target.service_id : std::string();
        co_return co_await carry_out_openly(api, deed, service, write);
    };
}

coord::Task<Response> carry_out(Api& api, Write write, Response done) {
    std::function<coord::Task<Response>()> work =
        [&stores = api.stores, write = std::move(write), done]() -> coord::Task<Response> {
        const auto verdict = co_await write();
        if (verdict) co_return reject(*verdict);
        if (stores.following != nullptr) stores.following->note_write();
        const auto zxid = stores.last_zxid();
        const auto seen = co_await stores.catalog.reached(zxid, view_patience);
        if (!seen)
            coord::logger("http.agent")
                .debug("catalog is behind zxid={}", static_cast<std::int64_t>(zxid));
        co_return done;
    };
    co_return co_await on_agent(api, std::move(work));
}

coord::Task<Response> put_service_register(Api& api, const Request& request) {
    auto decoded = told(request, decode_service(request.body));
    if (!decoded.value) co_return plain(400, std::move(decoded.error));
    auto& service = *decoded.value;
    for (const auto& check : service.checks) {
        auto fault = find_script_fault(api, check);
        if (!fault.empty()) co_return plain(400, std::move(fault));
    }
    bool replace = false;
    if (request.has("replace-existing-checks")) {
        const auto flag = parse_flag(request.query("replace-existing-checks"));
        if (!flag) co_return plain(400, "Invalid value for ?replace-existing-checks");
        replace = *flag;
    }
    if (request.has("ephemeral")) {
        const auto flag = parse_flag(request.query("ephemeral"));
        if (!flag) co_return plain(400, "Invalid value for ?ephemeral");
        service.ephemeral = *flag;
    }
    const auto& caller = *request.principal;
    const auto access = caller.rules->find(agent::rights::Resource::service, service.name);
    if (api.gate.is_enforcing() && access < agent::rights::Access::write)
        service.registered_by = caller.owner().user;
    auto done = warn_of_service(api, service);
    agent::registry::DrainTarget target{{}, service.id.empty() ? service.name : service.id};
    const auto kept_count = std::make_shared<std::string>();  // a warning; set before the response
    Write write = [&api,
                   who = request.principal,
                   service = std::move(service),
                   kept_count,
                   replace]() mutable -> coord::Task<agent::registry::Verdict> {
        if (auto refused = refuse_definition(api, *who, service)) co_return refused;
        auto owner = who->owner();
        auto verdict = co_await api.stores.registrar.register_service(
            service, agent::Source::api, replace, std::move(owner));
        if (!verdict && service.expect)
            *kept_count = co_await warn_of_count(api, who, std::move(service));
        co_return verdict;
    };
    write = if_permitted(api, request, std::move(target), std::move(write));
    auto response = co_await carry_out(api, std::move(write), std::move(done));
    if (response.status == 200) join_warning(response, *kept_count);
    co_return response;
}

coord::Task<Response> put_service_deregister(Api& api, const Request& request) {
    if (request.parameter.empty()) co_return plain(400, "Missing service ID");
    const auto declaration = std::make_shared<std::string>();  // a warning; set before the response
    const std::string failure(request.query("failure"));
    Write write = [&api, id = request.parameter, declaration, failure] {
        const auto& services = api.stores.registrar.services();
        const auto service = services.find(id);
        if (service != services.end() && service->second.source == agent::Source::config)
            *declaration = "the service is declared in " + shown(api.options.find_declaration(id)) +
                           " and returns at the next reload: remove it there";
        if (service != services.end() && service->second.source == agent::Source::unit)
            *declaration =
                "the service returns when " + shown(service->second.definition.unit) +
                " next starts: use 'roster deregister --unit', or remove its declaration";
        if (service != services.end() && service->second.source == agent::Source::container)
            *declaration =
                "the service returns while its container runs: drain it, or stop the container";
        if (!failure.empty()) api.stores.registrar.report_failure(id, failure);
        return api.stores.registrar.deregister_service(id);
    };
    write = if_permitted(api, request, {{}, request.parameter}, std::move(write));
    Response done;
    auto response = co_await carry_out(api, std::move(write), std::move(done));
    if (response.status == 200 && !declaration->empty())
        response.header.emplace_back("X-Roster-Warning", *declaration);
    co_return response;
}

coord::Task<Response> put_service_maintenance(Api& api, const Request& request) {
    if (request.parameter.empty()) co_return plain(400, "Missing service ID");
    auto maintenance = parse_maintenance(request);
    if (auto* refusal = std::get_if<Response>(&maintenance)) co_return std::move(*refusal);
    Write write =
        [&registrar = api.stores.registrar, id = request.parameter, on = std::get<0>(maintenance)] {
            return registrar.drain({.node = {}, .service_id = id}, on);
        };
    write = if_permitted(api, request, {{}, request.parameter}, std::move(write));
    Response done;
    co_return co_await carry_out(api, std::move(write), std::move(done));
}

coord::Task<Response> put_node_maintenance(Api& api, const Request& request) {
    auto maintenance = parse_maintenance(request);
    if (auto* refusal = std::get_if<Response>(&maintenance)) co_return std::move(*refusal);
    Write write = [&registrar = api.stores.registrar, on = std::get<0>(maintenance)] {
        return registrar.drain({}, on);
    };
    Response done;
    co_return co_await carry_out(api, std::move(write), std::move(done));
}

coord::Task<Response> put_check_register(Api& api, const Request& request) {
    auto decoded = told(request, decode_check(request.body));
    if (!decoded.value) co_return plain(400, std::move(decoded.error));
    auto& check = *decoded.value;
    if (check.name.empty()) co_return plain(400, "Missing check name");
    if (check.id.empty()) check.id = check.name;
    auto fault = find_script_fault(api, check);
    if (!fault.empty()) co_return plain(400, std::move(fault));
    Response done;
    join_warning(done, agent::checks::describe_raised_times(check));
    Write write = [&api,
                   deed = Deed{request.principal, name_deed(request)},
                   check]() -> coord::Task<agent::registry::Verdict> {
        if (auto refused = refuse_script(api, *deed.who, check)) co_return refused;
        if (auto refused = refuse_check(api, *deed.who, check.id)) co_return refused;
        if (auto refused = refuse_check_of(api, *deed.who, check.service_id)) co_return refused;
        Write register_it = [&registrar = api.stores.registrar, check] {
            return registrar.register_check(check, agent::Source::api);
        };
        co_return co_await carry_out_openly(api, deed, check.service_id, register_it);
    };
    co_return co_await carry_out(api, std::move(write), std::move(done));
}

coord::Task<Response> put_check_deregister(Api& api, const Request& request) {
    if (request.parameter.empty()) co_return plain(400, "Missing check ID");
    Write write = [&registrar = api.stores.registrar, id = request.parameter] {
        return registrar.deregister_check(id);
    };
    write = if_check_permitted(api, request, std::move(write));
    Response done;
    co_return co_await carry_out(api, std::move(write), std::move(done));
}

coord::Task<Response> put_check_pass(Api& api, const Request& request) {
    return report_note(api, request, agent::Health::passing);
}

coord::Task<Response> put_check_warn(Api& api, const Request& request) {
    return report_note(api, request, agent::Health::warning);
}

coord::Task<Response> put_check_fail(Api& api, const Request& request) {
    return report_note(api, request, agent::Health::critical);
}

coord::Task<Response> put_check_update(Api& api, const Request& request) {
    auto decoded = told(request, decode_ttl_report(request.body));
    if (!decoded.value) co_return plain(400, std::move(decoded.error));
    const auto health = agent::parse_health(decoded.value->status);
    if (!health) {
        co_return plain(400, "Invalid check status: '" + decoded.value->status + "'");
    }
    agent::CheckStatus status{*health, std::move(decoded.value->output)};
    co_return co_await report_ttl(api, request, std::move(status));
}

}  // namespace http
