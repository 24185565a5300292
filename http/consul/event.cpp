#include "http/consul/event.hpp"

#include "agent/consul/consul_store.hpp"
#include "coord/base/encoding.hpp"
#include "http/server/api.hpp"
#include "http/server/consul_view.hpp"
#include "http/server/gate.hpp"
#include "http/server/json.hpp"
#include "http/server/read.hpp"

#include <boost/json.hpp>

namespace http {
namespace {

json::object encode_event(const agent::consul::UserEvent& event, std::uint64_t lamport_time) {
    return {{"ID", event.uuid()},
            {"Name", text(event.name)},
            {"Payload", event.payload.empty() ? json::value() : json::value(event.payload)},
            {"NodeFilter", text(event.node_filter)},
            {"ServiceFilter", text(event.service_filter)},
            {"TagFilter", text(event.tag_filter)},
            {"Version", 1},
            {"LTime", lamport_time}};
}

Answer answer_events(const Api& api, const Request& request) {
    const auto name = request.query("name");
    json::array out;
    std::uint64_t index = 1;
    for (const auto& event : api.consul.events()) {
        if (!name.empty() && event->name != name) continue;
        if (request.principal->is_hidden(agent::rights::Resource::event, event->name)) continue;
        index = static_cast<std::uint64_t>(event->index);
        out.emplace_back(encode_event(*event, index));
    }
    return {index, reply(request, out)};
}

}  // namespace

coord::Task<Response> put_event(Api& api, const Request& request) {
    auto options = parse_read_options(request, api.options.datacenter);
    if (auto* refusal = std::get_if<Response>(&options)) co_return std::move(*refusal);
    if (request.parameter.empty()) co_return plain(400, "Missing name");
    if (request.body.size() + request.parameter.size() > agent::consul::event_payload_max)
        co_return plain(500,
                        "user event exceeds configured limit of " +
                            std::to_string(agent::consul::event_payload_max) +
                            " bytes before encoding");
    agent::consul::UserEvent event;
    event.name = request.parameter;
    event.payload = coord::to_base64(request.body);
    event.node_filter = request.query("node");
    event.service_filter = request.query("service");
    event.tag_filter = request.query("tag");
    if (const auto fault = find_fault(event)) co_return plain(500, *fault);
    std::function<coord::Task<Response>()> work =
        [&consul = api.stores.consul, request, event]() -> coord::Task<Response> {
        const auto fired = co_await consul.fire(event);
        if (!fired) co_return plain(500, "rpc error: " + fired.error().message());
        co_return reply(request, encode_event(*fired, 0));
    };
    co_return co_await on_agent(api, std::move(work));
}

// Clients compare the index with event ids, so it must be exactly that of the newest event.
coord::Task<Response> get_events(Api& api, const Request& request) {
    auto options = parse_read_options(request, api.options.datacenter);
    if (auto* refusal = std::get_if<Response>(&options)) co_return std::move(*refusal);
    const auto& wanted = std::get<ReadOptions>(options);
    const auto deadline = std::chrono::steady_clock::now() + api.queries.jittered(wanted.wait);
    auto answer = answer_events(api, request);
    while (wanted.index == answer.index) {
        const auto left = std::chrono::duration_cast<std::chrono::milliseconds>(
            deadline - std::chrono::steady_clock::now());
        if (left.count() <= 0) break;
        if (api.queries.full()) {
            api.queries.refused();
            co_return plain(429, "Too many blocking queries are waiting on this agent");
        }
        answer.response = {};  // Keeps it small while it waits.
        if (!co_await api.queries.park_until_touched(
                std::string(events_key), left, request.on_hangup))
            break;
        answer = answer_events(api, request);
    }
    add_read_headers(api, "stale", answer.index, answer.response);
    co_return std::move(answer.response);
}

agent::consul::ConsulPublication
without_foreign_events(agent::consul::ConsulPublication publication,
                       const agent::registry::Registrar& registrar) {
    if (publication.events.empty()) return publication;
    std::vector<agent::consul::FilteredService> services;
    for (const auto& [id, service] : registrar.services())
        services.push_back(
            {service.definition.name, registrar.with_current_tags(service).definition.tags});
    std::erase_if(publication.events, [&](const auto& event) {
        return !concerns(*event, registrar.node().name, services);
    });
    return publication;
}

}  // namespace http
