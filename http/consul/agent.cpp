#include "http/consul/agent.hpp"

#include "agent/base/model/field_json.hpp"
#include "agent/base/model/record_json.hpp"
#include "coord/base/encoding.hpp"
#include "http/consul/agent_writes.hpp"
#include "http/consul/filter.hpp"
#include "http/consul/selection.hpp"
#include "http/server/api.hpp"
#include "http/server/catalog_view.hpp"
#include "http/server/cross_origin.hpp"
#include "http/server/json.hpp"
#include "http/server/workers.hpp"

#include <boost/asio/steady_timer.hpp>
#include <boost/json.hpp>

#include <span>

namespace http {
namespace {

json::object encode_local(const Api& api, const agent::registry::LocalService& service) {
    auto out = encode_service(service.definition);
    out.emplace("Datacenter", api.options.datacenter);
    return out;
}

CheckOwner owner_of(const Api& api, const agent::ServiceDefinition* service) {
    CheckOwner owner;
    owner.node = api.options.node;
    if (service == nullptr) return owner;
    owner.service_id = service->id;
    owner.service_name = service->name;
    owner.tags = &service->tags;
    return owner;
}

// Omits private fields of the check: every user of this host can read the reply.
json::object encode_local(const agent::Check& check, const CheckOwner& owner) {
    auto shown = check;
    shown.definition = agent::public_part(std::move(shown.definition));
    return encode_check(shown, owner);
}

// The checks of one service, or of the node if `local` is null. A drain appears as a check.
json::array local_checks_of(const Api& api, const agent::registry::LocalService* local) {
    const auto& registrar = api.stores.registrar;
    const auto* service = local == nullptr ? nullptr : &local->definition;
    const auto& drained = registrar.drained();
    const auto drain = service == nullptr ? drained.host : drained.find(service->id);
    const auto owner = owner_of(api, service);
    json::array out;
    if (drain) out.emplace_back(encode_drain(*drain, owner));
    for (const auto& id : registrar.checks_of(std::string(owner.service_id)))
        out.emplace_back(encode_local(registrar.checks().at(id), owner));
    return out;
}

// A part of a list, copied on the agent thread. Other work has its turn between two parts.
struct LocalPart {
    static constexpr std::size_t items_max = 100;

    // Each id with a function that encodes the item, on any thread.
    std::vector<std::pair<std::string, std::function<json::object()>>> items;
    std::string last;  // The next part begins after this id; empty: there is none.
};

// The drains come first.
LocalPart copy_local_checks(const Api& api, const std::string& after) {
    const auto& registrar = api.stores.registrar;
    LocalPart part;
    const auto add_drain = [&](const agent::Drain& drain, const agent::ServiceDefinition* service) {
        auto check = encode_drain(drain, owner_of(api, service));
        const std::string id(check.at("CheckID").as_string());
        part.items.emplace_back(id, [check = std::move(check)] { return check; });
    };
    if (after.empty()) {
        const auto& drained = registrar.drained();
        if (drained.host) add_drain(*drained.host, nullptr);
        for (const auto& [id, drain] : drained.services)
            if (const auto local = registrar.services().get(id))
                add_drain(drain, &local->definition);
    }
    const auto& checks = registrar.checks();
    for (auto at = checks.upper_bound(after); at != checks.end() && part.last.empty(); ++at) {
        auto local = registrar.services().get(at->second.definition.service_id);
        if (local) local = registrar.with_current_tags(std::move(*local));
        part.items.emplace_back(
            text(at->first), [&api, check = at->second, local = std::move(local)] {
                return encode_local(check, owner_of(api, local ? &local->definition : nullptr));
            });
        if (part.items.size() >= LocalPart::items_max) part.last = at->first;
    }
    return part;
}

LocalPart copy_local_services(const Api& api, const std::string& after) {
    const auto& services = api.stores.registrar.services();
    LocalPart part;
    for (auto at = services.upper_bound(after); at != services.end() && part.last.empty(); ++at) {
        auto current = api.stores.registrar.with_current_tags(at->second);
        part.items.emplace_back(
            at->first, [&api, local = std::move(current)] { return encode_local(api, local); });
        if (part.items.size() >= LocalPart::items_max) part.last = at->first;
    }
    return part;
}

// Waits until the core has all services of this host; on the agent thread.
coord::Task<agent::registry::Verdict> await_registrations(const Stores& stores) {
    // The sources of services take a reload in later turns of the event loop.
    boost::asio::steady_timer moment(stores.io, std::chrono::milliseconds(5));
    co_await moment.async_wait(coord::use_tuple);
    const bool is_written = co_await stores.registrar.await_settled(std::chrono::seconds(3));
    if (is_written) co_return std::nullopt;
    co_return agent::registry::Rejection{
        agent::registry::Rejection::Kind::unavailable,
        "the coordination core has not committed all services yet; the agent keeps trying"};
}

struct LocalHealth {
    std::string_view word;
    int severity = 0;
    json::object encoded;  // {AggregatedStatus, Service, Checks}
};

LocalHealth health_of(const Api& api, const agent::registry::LocalService& local) {
    const auto& registrar = api.stores.registrar;
    const auto health = registrar.service_health(local.definition.id);
    const auto& drained = registrar.drained();
    const auto is_now = [](const auto& drain) { return drain && drain->now; };
    const bool maintenance = is_now(drained.host) || is_now(drained.find(local.definition.id));
    LocalHealth out;
    out.word = aggregate_word(health, maintenance);
    out.severity = maintenance ? 3 : static_cast<int>(health);
    auto checks = local_checks_of(api, nullptr);
    const auto current = registrar.with_current_tags(local);
    for (auto& check : local_checks_of(api, &current)) checks.emplace_back(std::move(check));
    out.encoded = {{"AggregatedStatus", json::string(out.word.data(), out.word.size())},
                   {"Service", encode_local(api, current)},
                   {"Checks", std::move(checks)}};
    return out;
}

// For load balancers: the status code shows the health.
Response health_reply(const Request& request, const LocalHealth& worst, const json::value& body) {
    constexpr int status_of[] = {200, 429, 503, 503};
    const bool as_text = request.query("format") == "text" ||
                         request.find_header("Accept").starts_with("text/plain");
    auto response = as_text ? plain(200, std::string(worst.word)) : reply(request, body);
    response.status = status_of[worst.severity];
    response.header.emplace_back("X-Consul-Reason", worst.word);
    return response;
}

// Runs `encode` on the agent thread, where the registrar lives. `encode` must own what it needs.
coord::Task<Response> read_local(Api& api, std::function<Response()> encode) {
    std::function<coord::Task<Response>()> work =
        [encode = std::move(encode)]() -> coord::Task<Response> { co_return encode(); };
    return on_agent(api, std::move(work));
}

// For a service or a check. A check without a service belongs to the host.
bool is_hidden(const Principal& who, const json::object& object) {
    const auto* key = object.contains("CheckID") ? "ServiceName" : "Service";
    const auto service = agent::rights::text_in(object, key);
    return service.empty() ? who.is_hidden(agent::rights::Resource::node,
                                           agent::rights::text_in(object, "Node"))
                           : who.is_hidden(agent::rights::Resource::service, service);
}

using CopyPart = LocalPart (*)(const Api&, const std::string& after);

// The workers encode and filter the items. Their steps use only the options of `api`.
coord::Task<Response> list_local(Api& api, const Request& request, Filtered what, CopyPart copy) {
    const auto parsed = parse_filter(request.query("filter"), what);
    if (!parsed.error.empty()) co_return plain(400, parsed.error);
    json::object out;
    Response response;
    std::string after;
    bool is_long = parsed.filter.has_regex();
    do {
        std::function<coord::Task<LocalPart>()> work =
            [&api, copy, after]() -> coord::Task<LocalPart> { co_return copy(api, after); };
        auto part = co_await api.agent.run<LocalPart>(std::move(work), agent_patience);
        if (!part) co_return refuse_late();
        after = part->last;
        is_long = is_long || !after.empty();
        std::size_t next = 0;
        const Workers::Step step = [&] {
            if (next < part->items.size()) {
                const auto& [id, encode] = part->items[next++];
                auto object = encode();
                if (!is_hidden(*request.principal, object) && parsed.filter.matches(object))
                    out[id] = std::move(object);
                return false;
            }
            if (!after.empty()) return true;
            response = parsed.filter.is_over() ? refuse_filter() : reply(request, std::move(out));
            if (is_long) response.share();  // Compressing it would copy it on the http thread.
            return true;
        };
        if (is_long)
            co_await api.workers.run_apart(step);
        else
            co_await api.workers.run(step);
    } while (!after.empty());
    co_return response;
}

// Copies the part of a request that is safe to use on the agent thread.
Request without_peer(const Request& request) {
    auto copy = request;
    copy.on_hangup = nullptr;
    copy.body.clear();
    return copy;
}

agent::registry::Verdict
refuse_reading(Api& api, const Request& request, const agent::registry::LocalService& local) {
    return api.gate.refuse(*request.principal,
                           agent::rights::Resource::service,
                           local.definition.name,
                           agent::rights::Access::read);
}

Response local_service(Api& api, const Request& request) {
    const auto& services = api.stores.registrar.services();
    const auto found = services.find(request.parameter);
    if (found == services.end()) {
        return plain(404, "unknown service ID: " + request.parameter);
    }
    if (const auto refused = refuse_reading(api, request, found->second)) return reject(*refused);
    auto object = encode_local(api, api.stores.registrar.with_current_tags(found->second));
    const auto hash = std::hash<std::string>{}(json::serialize(object));
    char digits[17] = {};
    std::snprintf(digits, sizeof digits, "%016zx", hash);
    object.emplace("ContentHash", digits);
    auto response = reply(request, object);
    response.header.emplace_back("X-Consul-ContentHash", digits);
    return response;
}

std::string service_name_in(const Response& response) {
    boost::system::error_code wrong;
    const auto value = json::parse(response.body, wrong);
    const auto* object = wrong ? nullptr : value.if_object();
    const auto* name = object == nullptr ? nullptr : object->if_contains("Service");
    return name == nullptr ? std::string() : std::string(name->as_string());
}

}  // namespace

coord::Task<Response> get_local_services(Api& api, const Request& request) {
    return list_local(api, request, Filtered::service, copy_local_services);
}

coord::Task<Response> get_local_checks(Api& api, const Request& request) {
    return list_local(api, request, Filtered::check, copy_local_checks);
}

// Blocks on ?hash. A change of the service also changes the catalog, which wakes the query.
coord::Task<Response> get_local_service(Api& api, const Request& request) {
    if (request.parameter.empty()) co_return plain(400, "Missing service ID");
    const auto options = parse_read_options(request, api.options.datacenter);
    if (const auto* refusal = std::get_if<Response>(&options)) co_return *refusal;
    std::function<Response()> encode = [&api, asked = without_peer(request)] {
        return local_service(api, asked);
    };
    const auto hash = request.query("hash");
    const auto wait = api.queries.jittered(std::get<ReadOptions>(options).wait);
    const auto end = std::chrono::steady_clock::now() + wait;
    for (;;) {
        auto response = co_await read_local(api, encode);
        const auto left = std::chrono::duration_cast<std::chrono::milliseconds>(
            end - std::chrono::steady_clock::now());
        const bool same = !response.header.empty() && response.header.back().second == hash;
        if (hash.empty() || !same || left.count() <= 0 || api.queries.full()) co_return response;
        const bool open = co_await api.queries.park_until_touched(
            service_key(service_name_in(response)), left, request.on_hangup);
        if (!open) co_return response;
    }
}

coord::Task<Response> get_health_by_id(Api& api, const Request& request) {
    if (request.parameter.empty()) co_return plain(400, "Missing serviceID");
    std::function<Response()> encode = [&api, asked = without_peer(request)] {
        const auto& services = api.stores.registrar.services();
        const auto found = services.find(asked.parameter);
        if (found == services.end())
            return plain(404, "ServiceId " + asked.parameter + " not found");
        if (const auto refused = refuse_reading(api, asked, found->second)) return reject(*refused);
        const auto health = health_of(api, found->second);
        return health_reply(asked, health, health.encoded);
    };
    co_return co_await read_local(api, std::move(encode));
}

coord::Task<Response> get_health_by_name(Api& api, const Request& request) {
    if (request.parameter.empty()) co_return plain(400, "Missing service Name");
    std::function<Response()> encode = [&api, asked = without_peer(request)] {
        json::array all;
        LocalHealth worst;
        worst.severity = -1;
        for (const auto& [id, local] : api.stores.registrar.services()) {
            const auto& name = local.definition.name;
            if (!agent::catalog::is_same_name(name, asked.parameter)) continue;
            if (asked.principal->is_hidden(agent::rights::Resource::service, name)) continue;
            auto health = health_of(api, local);
            all.emplace_back(std::move(health.encoded));
            if (health.severity > worst.severity) worst = std::move(health);
        }
        if (all.empty()) return plain(404, "ServiceName " + asked.parameter + " not found");
        return health_reply(asked, worst, all);
    };
    co_return co_await read_local(api, std::move(encode));
}

coord::Task<Response> put_leave(Api& api, const Request&) {
    if (!api.options.leave) co_return plain(500, "This agent does not support leaving");
    Response response;
    response.sent = api.options.leave;  // Only after the reply is sent.
    co_return response;
}

coord::Task<Response> put_reload(Api& api, const Request& request) {
    if (!api.options.reload) co_return plain(500, "This agent has no configuration to reload");
    const auto done = co_await api.agent.run<Reloaded>(api.options.reload, agent_patience);
    if (!done) co_return refuse_late();
    if (request.has("restart") && !done->awaiting_restart.empty()) {
        auto restarting = plain(202, "The agent restarts");
        restarting.sent = api.options.restart;
        co_return restarting;
    }
    if (!done->failure.empty()) co_return plain(500, done->failure);
    std::string keys;
    for (const auto& key : done->awaiting_restart) keys += (keys.empty() ? "" : ", ") + shown(key);
    Write write = [&stores = api.stores] { return await_registrations(stores); };
    Response response;
    const auto written = co_await carry_out(api, std::move(write), response);
    join_warning(response, written.body);
    if (!keys.empty()) join_warning(response, "restart the agent to apply these changes: " + keys);
    constexpr std::size_t warnings_max = 5;  // Clients limit the size of a header.
    constexpr std::size_t warning_bytes_max = 600;
    const auto told = std::min(done->warnings.size(), warnings_max);
    for (const auto& text : std::span(done->warnings).first(told))
        join_warning(response, coord::printable(agent::valid_utf8(text, warning_bytes_max)));
    if (told < done->warnings.size()) join_warning(response, "the agent's log has more warnings");
    co_return response;
}

}  // namespace http
