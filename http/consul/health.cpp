#include "http/consul/health.hpp"

#include "http/consul/lists.hpp"
#include "http/consul/node_lists.hpp"
#include "http/server/catalog_view.hpp"
#include "http/server/json.hpp"

#include <boost/json.hpp>

#include <algorithm>

namespace http {
namespace {

// Whether this is the service of the core's servers, which exists for Consul's clients.
bool is_core(const agent::catalog::ServiceView& view) {
    return view.name == agent::servers_service &&
           std::all_of(view.instances.begin(), view.instances.end(), [](const auto& instance) {
               return instance.record.id() == agent::servers_service;
           });
}

json::object sum_up(const Api& api, const CatalogView::Service& service) {
    const auto& view = *service.view;
    const auto lost = view.instances.held();
    const auto passing = service.counts.front() +
                         static_cast<std::size_t>(std::ranges::count_if(lost, [](const auto& one) {
                             return one.health() == agent::Health::passing;
                         }));
    json::array tags;
    for (const auto& tag : service.tags) tags.emplace_back(text(tag));
    json::array held;
    if (!lost.empty()) {
        for (const auto& choice : agent::verdict::select(view, api.options.dns_question)) {
            if (choice.rule != agent::verdict::Rule::held) continue;
            held.emplace_back(encode_explained(encode_service_entry(*choice.instance), choice));
        }
    }
    return {{"Name", text(view.name)},
            {"Tags", std::move(tags)},
            {"Instances", view.instances.size()},
            {"Passing", passing},
            {"Held", std::move(held)}};
}

void add_virtual_name(const Api& api, const Request& request, Response& response) {
    const auto& service = request.parameter;
    const auto address = api.options.find_virtual(service);
    if (!address || request.principal->is_hidden(agent::rights::Resource::service, service)) return;
    response.header.emplace_back("X-Roster-Virtual-Name",
                                 agent::fold_case(service) + ".virtual." + api.options.domain);
    response.header.emplace_back("X-Roster-Virtual-Address", agent::net::format_ipv4(*address));
}

coord::Task<Response> read_explained(Api& api, const Request& request) {
    auto response = co_await read_list(api, request, Listed::explained_entries);
    if (response.status != 200) co_return response;
    add_virtual_name(api, request, response);
    const auto whole = api.catalog.find_whole(request.parameter);
    if (whole && whole->abroad && whole->abroad->rule &&
        !request.principal->is_hidden(agent::rights::Resource::service, whole->name))
        response.header.emplace_back("X-Roster-Failover", "true");
    co_return response;
}

}  // namespace

coord::Task<Response> get_health_service(Api& api, const Request& request) {
    return request.has("explain") ? read_explained(api, request)
                                  : read_list(api, request, Listed::service_entries);
}

coord::Task<Response> get_service_sums(Api& api, const Request& request) {
    if (!api.catalog.synced())
        co_return plain(500, ApiError::no_leader, "this agent has not read the catalog yet");
    json::array out;
    for (const auto& [name, service] : api.catalog.services()) {
        const bool is_hidden = request.principal->is_hidden(agent::rights::Resource::service, name);
        if (is_hidden || service.view->instances.empty() || is_core(*service.view)) continue;
        out.emplace_back(sum_up(api, service));
    }
    auto response = reply(request, out);
    add_contact_headers(api, response);
    co_return response;
}

coord::Task<Response> get_health_checks(Api& api, const Request& request) {
    return read_list(api, request, Listed::service_checks);
}

coord::Task<Response> get_health_node(Api& api, const Request& request) {
    return read_node_list(api, request, OfNode::checks);
}

coord::Task<Response> get_health_state(Api& api, const Request& request) {
    if (request.parameter.empty()) co_return plain(400, "Missing check state");
    if (request.parameter != "any" && !agent::parse_health(request.parameter)) {
        co_return plain(400, "Invalid check state: '" + request.parameter + "'");
    }
    co_return co_await read_list(api, request, Listed::checks_in_state);
}

}  // namespace http
