#include "http/roster/restarts.hpp"

#include "agent/base/model/field_json.hpp"
#include "agent/discovery/catalog/any_case.hpp"
#include "agent/discovery/catalog/catalog.hpp"
#include "agent/discovery/gate/gate.hpp"
#include "agent/discovery/gate/restart_order.hpp"
#include "agent/discovery/registry/registrar.hpp"
#include "http/server/api.hpp"
#include "http/server/cross_origin.hpp"
#include "http/server/gate.hpp"
#include "http/server/json.hpp"

#include <algorithm>

namespace http {
namespace {

constexpr std::chrono::milliseconds restart_lease{10'000};
// A renewal is a write that all agents see, so it is skipped while this much is left.
constexpr std::chrono::milliseconds restart_lease_enough{7'000};
constexpr std::size_t restart_reason_bytes_max = 200;

std::string restart_holder(const Request& request) { return "restart of " + request.parameter; }

// The service may be deregistered while it restarts.
agent::registry::Verdict
refuse_restart(Api& api, const Request& request, const std::string& service) {
    using agent::rights::Access;
    const auto& who = *request.principal;
    const auto& services = api.stores.registrar.services();
    const auto local = services.find(request.parameter);
    const bool is_own = local == services.end() || local->second.belongs_to(who.owner());
    return api.gate.refuse(
        who, agent::rights::Resource::service, service, is_own ? Access::own : Access::write);
}

// Returns null if there is none. The pointer is valid until the gate changes.
const agent::gate::Permit* find_restart_permit(const Api& api, const Request& request) {
    const auto& permits = api.stores.gate.own().permits;
    const auto found =
        std::ranges::find(permits, restart_holder(request), &agent::gate::Permit::holder);
    return found == permits.end() || found->instances.empty() ? nullptr : &*found;
}

// Otherwise a drain would only make the outage longer.
bool has_other_serving(const Api& api, const std::string& name, const std::string& id) {
    const auto service = agent::catalog::unite(api.stores.catalog.find_spellings(name));
    return service && std::ranges::any_of(service->instances, [&](const auto& instance) {
               const bool is_itself =
                   instance.record.id() == id && instance.record.node() == api.options.node;
               return !is_itself && instance.counts_as_capacity();
           });
}

agent::gate::Verdict
note_failed_restart(Api& api, const agent::gate::Permit& permit, std::string_view said) {
    auto why = agent::valid_utf8(said, agent::problem_bytes_max);
    api.stores.gate.note_failure(permit, why);
    return {agent::gate::Answer::wait, std::move(why)};
}

coord::Task<Response> take_restart_permit(Api& api, const Request& request) {
    const auto& id = request.parameter;
    const auto& registrar = api.stores.registrar;
    const auto local = registrar.services().find(id);
    if (local == registrar.services().end())
        co_return plain(404, "Unknown service ID \"" + shown(id) + "\"");
    const auto restart = std::make_shared<agent::gate::Restart>();
    restart->service = local->second.definition.name;
    restart->instance = agent::instance_name(id, api.options.node);
    restart->change = request.query("reason");
    restart->earlier = request.all("after");
    if (const auto refused = refuse_restart(api, request, restart->service))
        co_return reject(*refused);

    agent::gate::Request wanted{.permit = {.holder = restart_holder(request),
                                           .work = agent::gate::Work::restart,
                                           .by = request.principal->describe(),
                                           .why = restart->change,
                                           .instances = {{restart->service, id}}},
                                .lasts = restart_lease,
                                .is_forced = request.has("force")};
    wanted.find_obstacle = [&api, restart](const agent::gate::AllPermits& held) -> std::string {
        const auto service =
            agent::catalog::unite(api.stores.catalog.find_spellings(restart->service));
        restart->earlier = find_earlier_restarts(
            *restart, held, service.get(), api.options.clock_ms(), agent::steady_now());
        if (restart->earlier.empty()) return {};
        return restart->earlier.front() + " has restarted for the same change, and is not back";
    };
    agent::gate::Verdict verdict;
    const bool is_down = registrar.service_health(id) == agent::Health::critical;
    if (is_down)
        api.stores.gate.seize(wanted);
    else if (request.has("failed"))
        verdict = note_failed_restart(api, wanted.permit, request.query("failed"));
    else
        verdict = co_await api.stores.gate.take(std::move(wanted));
    if (verdict.may_go()) api.stores.registrar.expect_restart(id);
    const bool should_drain = !is_down && has_other_serving(api, restart->service, id);
    json::array after;
    for (const auto& instance : restart->earlier) after.emplace_back(text(instance));
    co_return reply(request,
                    json::object{{"Granted", verdict.may_go()},
                                 {"Why", text(verdict.why)},
                                 {"Drain", should_drain},
                                 {"After", std::move(after)}});
}

Response renew_restart_permit(Api& api, const Request& request) {
    const auto* permit = find_restart_permit(api, request);
    if (permit == nullptr)
        return plain(
            404, "Service ID \"" + shown(request.parameter) + "\" has no permission to restart");
    const auto name = permit->instances.front().service;
    if (const auto refused = refuse_restart(api, request, name)) return reject(*refused);
    if (api.stores.gate.time_left(restart_holder(request)) < restart_lease_enough)
        api.stores.gate.renew(restart_holder(request), restart_lease);
    const bool serves =
        agent::gate::has_come_back(api.stores.catalog.find_service(name).get(),
                                   agent::instance_name(request.parameter, api.options.node),
                                   agent::steady_now());
    return reply(request, json::object{{"Granted", true}, {"Serves", serves}});
}

}  // namespace

coord::Task<Response> put_restart(Api& api, const Request& request) {
    if (request.query("reason").size() > restart_reason_bytes_max)
        co_return plain(
            400, "The reason exceeds " + std::to_string(restart_reason_bytes_max) + " bytes");
    if (request.all("after").size() > agent::gate::earlier_restarts_max)
        co_return plain(400,
                        "More than " + std::to_string(agent::gate::earlier_restarts_max) +
                            " values for after");
    std::function<coord::Task<Response>()> work = [&api, request]() -> coord::Task<Response> {
        if (request.has("renew")) co_return renew_restart_permit(api, request);
        co_return co_await take_restart_permit(api, request);
    };
    co_return co_await on_agent(api, std::move(work));
}

coord::Task<Response> delete_restart(Api& api, const Request& request) {
    std::function<coord::Task<Response>()> work = [&api, request]() -> coord::Task<Response> {
        const auto* permit = find_restart_permit(api, request);
        const auto& services = api.stores.registrar.services();
        const auto local = services.find(request.parameter);
        if (permit != nullptr || local != services.end()) {
            const auto& service = permit != nullptr ? permit->instances.front().service
                                                    : local->second.definition.name;
            const auto refused = refuse_restart(api, request, service);
            if (refused) co_return reject(*refused);
            api.stores.gate.release(restart_holder(request));
        }
        co_return reply(request, json::value(true));
    };
    co_return co_await on_agent(api, std::move(work));
}

}  // namespace http
